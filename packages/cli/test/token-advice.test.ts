/** The advice for login failures that a different password would not fix. */
import { LoginFailed } from '@jwp/client'
import test from 'ava'
import { explainLogin } from '#dist/actions/client/explain-login.js'

test('the advice for a ban or a refused token does not suggest a wrong password', (t) => {
  const explained = (info: string, code?: 'banned'): unknown =>
    explainLogin(new LoginFailed(info, { code }), { username: undefined, newSecret: undefined })
  t.like(explained('zoe is banned', 'banned'), { advice: "contact the cluster's operator" })
  t.like(explained('that was withdrawn'), { advice: 'get a new token (--token-file, JWP_CLIENT_TOKEN)' })
})
