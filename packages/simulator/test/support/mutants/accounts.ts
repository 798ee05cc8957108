/** Logins, sessions, tokens and account changes. */
import type { Mutant } from './mutant.js'

export const accountsMutants: readonly Mutant[] = [
  {
    title: 'a login lookup from another server accepts any password',
    file: 'server/dist/core/broker/logins/login-flood.js',
    from: 'question.salt === salt && isSameSecret',
    to: 'question.salt === salt',
    in: 'a-user-logs-in-at-a-lagging-server.json',
  },
  {
    title: 'a server rejects an unknown user without asking the other servers',
    file: 'server/dist/core/broker/logins/authentication.js',
    from: 'this.#checkProvisional(asked, cached);\n        else\n            this.#inquire(asked);',
    to: 'this.#checkProvisional(asked, cached);\n        else\n            asked.refused(refusal("not-registered", "is not registered"));',
    in: 'a-user-logs-in-at-a-lagging-server.json',
  },
  {
    title:
      "a server keeps a session's old connection although the log says that another client has resumed the session",
    file: 'server/dist/core/broker/sessions/takeovers.js',
    from: 'if (order > 0)',
    to: 'if (false)',
    in: 'all',
  },
  {
    title: 'different client instances that resume one session share its message sequence numbers',
    file: 'server/dist/core/broker/logins/numbered-sessions.js',
    from: ': publisherOf(id, mark)',
    to: ': publisherOf(id, undefined)',
    in: 'all',
  },
  {
    title: 'a session takeover is checked only when the login begins, and not when it completes',
    file: 'server/dist/core/broker/logins/numbered-sessions.js',
    from: 'if (resume !== undefined)\n            this.takeOver(client, resume, request);\n        const token',
    to: 'const token',
    in: 'processes',
  },
  {
    title: 'a user stays logged in after a ban, deletion or password change',
    file: 'server/dist/core/broker/logins/dismissals.js',
    from: 'if (whyNot === undefined || (reason === undefined && this.#hasNewSecret(client)))',
    to: 'if (true)',
    in: 'people',
  },
  {
    title:
      'a client discards its login ticket, so its password must be hashed again when it resumes its session',
    file: 'client/dist/core/own-secret.js',
    from: 'this.#ticket = ticket;',
    to: ';',
    in: 'people',
  },
  {
    title: 'a login ticket, which saves hashing the password, stays valid after a password change',
    file: 'server/dist/core/broker/logins/tickets.js',
    from: 'ticket, username, verifier, secret]',
    to: 'ticket, username, secret]',
    in: 'people',
  },
  {
    title: 'renewing a token does not postpone the expiry of the login',
    file: 'server/dist/core/broker/logins/login-renewal.js',
    from: 'loginEnds.begin(client);',
    to: '',
    in: 'tokens',
  },
  {
    title: 'a login outlives its token',
    file: 'server/dist/core/broker/sessions/login-expiry.js',
    from: 'this.#ends.takeDue(time.nowMs)',
    to: 'this.#ends.takeDue(time.nowMs).slice(0, 0)',
    in: 'tokens',
  },
  {
    title: 'a client gives up after one expired token instead of calling its token function again',
    file: 'client/dist/core/login.js',
    from: 'options.hasTokenFunction === true',
    to: 'false',
    in: 'tokens',
  },
  {
    title: "a session stays valid with its user's old password",
    file: 'server/dist/core/broker/accounts/member-rights.js',
    from: 'return owner.verifier === verifier',
    to: 'return true',
    in: 'people',
  },
  {
    title: 'an account change survives the truncation of its entry',
    file: 'server/dist/core/broker/accounts/amendments.js',
    from: 'this.#table.truncateTo(end);',
    to: '{}',
    in: 'people',
  },
  {
    title: 'of a concurrent ban and unban, the later one in the log wins',
    file: 'protocol/dist/account.js',
    from: 'findLast(([, , { isBanned }]) => isBanned)',
    to: 'slice(-1).find(([, , { isBanned }]) => isBanned)',
    in: 'people',
  },
  {
    title: 'account changes that a snapshot lacks are not published again',
    file: 'server/dist/core/broker/accounts/amendments.js',
    from: 'accountChanges.republish(change);',
    to: '{}',
    in: 'people',
  },
  {
    title: 'a password is rejected without waiting for changes that the server has not applied yet',
    file: 'server/dist/core/broker/logins/authentication.js',
    from: 'if (!isRight && (isLast || !this.#maySecretsChange))',
    to: 'if (!isRight)',
    in: 'people',
  },
]
