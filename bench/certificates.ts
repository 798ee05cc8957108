/** For `peers`, whose own package.json hides the checkout's `#` imports. */
export { TestAuthority } from '#certificates'
