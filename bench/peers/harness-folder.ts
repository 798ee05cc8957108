/** The harness's source folder, for files that the compiler does not copy. */
export const harnessFolder = new URL('../../peers/', import.meta.url)
