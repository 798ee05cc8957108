/** What somebody is told to try whom no other secret would help. */
import { LoginFailed } from '@jwp/client'
import test from 'ava'
import { explainLogin } from '#dist/client/explain-login.js'

test('neither a ban nor a refused token is taken for a wrong secret', (t) => {
  const explained = (info: string, code?: 'banned'): unknown =>
    explainLogin(new LoginFailed(info, { code }), { username: undefined, newSecret: undefined })
  t.like(explained('zoe is banned', 'banned'), { advice: "contact the cluster's operator" })
  t.like(explained('that was withdrawn'), { advice: 'get a new token (--token-file, JWP_CLIENT_TOKEN)' })
})
