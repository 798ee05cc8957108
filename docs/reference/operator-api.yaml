openapi: 3.1.0
info:
  title: JWP operator API
  version: '1'
  license: { name: MIT, identifier: MIT }
  description: |
    The HTTP API behind the `jwp` commands and the live page. Every server serves it on its only port.

    A request needs the operator token unless its operation says otherwise, and must use TLS unless it comes from the
    server's host or a `--tls-proxy`. A POST takes a JSON object of at most 16 KiB unless it says otherwise, or 1 KiB
    under `/tree`. A change applies to the whole cluster after the log index in its answer. `GET /log?admin` returns the
    audit log. An unknown or repeated parameter, or an unknown field of a POST, gets status 400, except under `/tree`
    and on the monitoring routes.

    Any server relays a request to another one: `/servers/NAME/drain` is the route `/drain` of the server with that
    name or `host:port`, percent-encoded. This works with the operator token, for all routes that need it except
    `/tree/code`. The status is 404 if there is no such server, 502 if it is unreachable, and 504 if it does not answer.

    A newer server may add fields and enumeration values. An older one answers a path that it lacks with status 404
    and plain text. A wrong method gets status 405 and an `Allow` header. Times named `…Ms` are Unix milliseconds.
servers:
  - url: http://localhost:3781
security: [operatorToken: []]

paths:
  /clients:
    get:
      summary: List the clients of the cluster
      security: [operatorToken: [], operatorPass: []]
      parameters:
        - name: state
          in: query
          description: '`offline` lists stored sessions and devices.'
          schema: { enum: [connected, offline, all], default: connected }
        - name: search
          in: query
          description: 'Part of the id, connection, user or address, in any case.'
          schema: { type: string }
        - { name: user, in: query, schema: { type: string } }
        - { name: server, in: query, description: A server name., schema: { type: string } }
        - { name: protocol, in: query, schema: { $ref: '#/components/schemas/Protocol' } }
        - name: topic
          in: query
          description: Only clients with a filter that matches it.
          schema: { type: string }
        - { name: lagging, in: query, schema: { type: boolean } }
        - name: sort
          in: query
          schema: { enum: [id, user, address, server, age, subscriptions, in-flight, lag], default: id }
        - $ref: '#/components/parameters/order'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/ClientPage' } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NotFound' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /clients/show:
    get:
      summary: Describe one client, connected or offline
      security: [operatorToken: [], operatorPass: []]
      parameters:
        - $ref: '#/components/parameters/id'
        - $ref: '#/components/parameters/user'
        - $ref: '#/components/parameters/protocol'
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/ClientAnswer' } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/ClientError' }
        '409': { $ref: '#/components/responses/ClientError' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /clients/why:
    get:
      summary: Explain whether a client would get a message of a topic
      security: [operatorToken: [], operatorPass: []]
      parameters:
        - $ref: '#/components/parameters/id'
        - $ref: '#/components/parameters/user'
        - $ref: '#/components/parameters/protocol'
        - { name: topic, in: query, required: true, schema: { type: string } }
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/WhyAnswer' } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/ClientError' }
        '409': { $ref: '#/components/responses/ClientError' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /clients/kick:
    post:
      summary: End one connection, and wait until it has ended
      security: [operatorToken: [], operatorPass: []]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [id]
              properties:
                id: { type: string, description: As for `/clients/show`. }
                username: { type: string }
                protocol: { enum: [mqtt, json, sse, http] }
                why: { $ref: '#/components/schemas/Line' }
                by: { $ref: '#/components/schemas/By' }
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/KickAnswer' } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/ClientError' }
        '409': { $ref: '#/components/responses/ClientError' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /topics:
    get:
      summary: List topics
      security: [operatorToken: [], operatorPass: []]
      parameters:
        - $ref: '#/components/parameters/filter'
        - { name: sort, in: query, schema: { enum: [topic, messages, bytes, last], default: topic } }
        - $ref: '#/components/parameters/order'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/TopicPage' } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /topics/tree:
    get:
      summary: List one level of the topic tree
      security: [operatorToken: [], operatorPass: []]
      parameters:
        - name: parent
          in: query
          description: Omit it for the top level. An empty one is the first level of `/a`.
          schema: { type: string }
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor'
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/TopicLevel' } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /messages:
    get:
      summary: Read recent messages, regardless of the ACLs
      description: Payloads are truncated to 4 KiB.
      security: [operatorToken: [], operatorPass: []]
      parameters:
        - $ref: '#/components/parameters/filter'
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 200, default: 100 } }
        - name: before
          in: query
          description: 'From an earlier answer, for older messages.'
          schema: { type: string }
        - name: after
          in: query
          description: 'From an earlier answer, for newer messages.'
          schema: { type: string }
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/MessagePage' } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '503': { $ref: '#/components/responses/Unavailable' }
    post:
      summary: Publish a message as the user `anonymous`
      security: [operatorToken: [], operatorPass: []]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic, payload]
              properties:
                topic: { type: string }
                payload: { type: string }
                retain: { type: boolean }
                by: { $ref: '#/components/schemas/By' }
      responses:
        '200': { $ref: '#/components/responses/Changed' }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/Refused' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /groups:
    get:
      summary: List the consumer groups
      security: [operatorToken: [], operatorPass: []]
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Groups' } } }
        '403': { $ref: '#/components/responses/Forbidden' }
        '503': { $ref: '#/components/responses/Unavailable' }
    post:
      summary: Delete the groups of a name, or retry their dead letters
      security: [operatorToken: [], operatorPass: []]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [does, name]
              properties:
                does: { enum: [delete, retry] }
                name: { type: string }
                by: { $ref: '#/components/schemas/By' }
      responses:
        '200': { $ref: '#/components/responses/Changed' }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/Refused' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /sessions:
    get:
      summary: List the MQTT sessions, the largest first
      parameters:
        - { name: user, in: query, schema: { type: string } }
        - name: client
          in: query
          description: A client id. The answer then includes the filters.
          schema: { type: string }
        - name: offline
          in: query
          description: Only sessions without a connection.
          schema: { $ref: '#/components/schemas/Flag' }
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Sessions' } } }
        '403': { $ref: '#/components/responses/Forbidden' }
        '503': { $ref: '#/components/responses/Unavailable' }
    post:
      summary: Delete the MQTT sessions that match
      description: Requires `username`, `clientId` or `offline`.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [does]
              properties:
                does: { const: delete }
                username: { type: string }
                clientId: { type: string }
                offline: { type: boolean }
                by: { $ref: '#/components/schemas/By' }
      responses:
        '200': { $ref: '#/components/responses/Changed' }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/Refused' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /users:
    get:
      summary: List the named users' connections to this server, or read accounts
      parameters:
        - { name: name, in: query, description: Return this account., schema: { type: string } }
        - name: all
          in: query
          description: 'Return the first 10,000 accounts.'
          schema: { $ref: '#/components/schemas/Flag' }
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Users' } } }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NotFound' }
        '503': { $ref: '#/components/responses/Unavailable' }
    post:
      summary: Change an account
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [does, username]
              properties:
                does: { enum: [add, passwd, kick, ban, unban, delete] }
                username: { type: string }
                secret: { type: string, description: Required for `add` and `passwd`. }
                isRandom:
                  {
                    type: boolean,
                    description: 'The password has at least 128 random bits, and gets a fast hash.',
                  }
                why: { $ref: '#/components/schemas/Line' }
                by: { $ref: '#/components/schemas/By' }
      responses:
        '200': { $ref: '#/components/responses/Changed' }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/Refused' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /users/batch:
    post:
      summary: Check or add up to 1,000 accounts
      description: >-
        `check` changes nothing, and reports on each user in order; its list ends early if comparing passwords takes
        long. `add` adds nobody if a name is invalid or taken, or if more than 32 passwords need scrypt. After status
        503, or 409 for a name that was registered meanwhile, `check` shows who was added. The body has at most 512 KiB.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [does, users]
              properties:
                does: { enum: [check, add] }
                by: { $ref: '#/components/schemas/By' }
                users:
                  type: array
                  maxItems: 1000
                  items:
                    type: object
                    required: [username, secret]
                    properties:
                      username: { type: string }
                      secret: { type: string }
                      isRandom: { type: boolean, description: As for `/users`. }
      responses:
        '200':
          description: For `add`, the log index. For `check`, the other fields.
          content:
            application/json:
              schema:
                type: object
                properties:
                  index: { type: integer }
                  unreached: { type: array, items: { type: string }, description: As for other changes. }
                  hasFastHash: { type: boolean, description: Whether random passwords get the fast hash. }
                  room: { type: integer, description: How many more accounts the quota allows. }
                  users:
                    type: array
                    items:
                      type: object
                      required: [state]
                      properties:
                        state:
                          enum: [free, same, other, invalid]
                          description: '`same` and `other`: the account exists, with this password or another.'
                        error: { type: string }
                        isBanned: { type: boolean }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/Refused' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /access:
    get:
      summary: List the ACL rules
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Rules' } } }
        '403': { $ref: '#/components/responses/Forbidden' }
    post:
      summary: Set an ACL rule, or remove it with the verdict `default`
      requestBody:
        required: true
        content:
          {
            application/json:
              {
                schema:
                  {
                    allOf: [{ $ref: '#/components/schemas/Rule' }],
                    properties:
                      {
                        by: { $ref: '#/components/schemas/By' },
                        exact:
                          {
                            type: boolean,
                            default: false,
                            description: 'Store `who` as it is, without corrections or checks for mistakes.',
                          },
                      },
                  },
              },
          }
      responses:
        '200': { $ref: '#/components/responses/Changed' }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/Refused' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /retention:
    get:
      summary: List the retention policies
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Retention' } } }
        '403': { $ref: '#/components/responses/Forbidden' }
    post:
      summary: Set or remove a retention policy
      description: '`set` requires at least one limit.'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [does, filter]
              properties:
                does: { enum: [set, remove] }
                filter: { type: string }
                ageMs: { type: integer }
                messages: { type: integer }
                bytes: { type: integer }
                by: { $ref: '#/components/schemas/By' }
      responses:
        '200': { $ref: '#/components/responses/Changed' }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/Refused' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /purge:
    post:
      summary: Delete the stored messages of a filter
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [filter]
              properties:
                filter: { type: string }
                by: { $ref: '#/components/schemas/By' }
      responses:
        '200': { $ref: '#/components/responses/Changed' }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/Refused' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /usage:
    get:
      summary: Report the quotas and their heaviest users
      parameters:
        - { name: user, in: query, description: Report this user's share instead., schema: { type: string } }
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Usage' } } }
        '403': { $ref: '#/components/responses/Forbidden' }
    post:
      summary: Remove what a user has stored of one kind
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [does, kind, username]
              properties:
                does: { const: clear }
                kind: { enum: [sessions, retained, devices, groups] }
                username: { type: string }
                by: { $ref: '#/components/schemas/By' }
      responses:
        '200': { $ref: '#/components/responses/Changed' }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/Refused' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /log:
    get:
      summary: Read up to 500 log entries, or the audit log
      parameters:
        - name: from
          in: query
          description: A log index.
          schema: { type: integer, minimum: 0, default: 1 }
        - name: admin
          in: query
          description: Return the audit log.
          schema: { $ref: '#/components/schemas/Flag' }
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Log' } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
  /level:
    get:
      summary: Report the cluster's feature level
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Level' } } }
        '403': { $ref: '#/components/responses/Forbidden' }
    post:
      summary: Raise the feature level, unless the cluster has reached it
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [level]
              properties:
                level: { type: integer, minimum: 1 }
                by: { $ref: '#/components/schemas/By' }
      responses:
        '200':
          description: The cluster is at this level or above.
          content:
            application/json:
              schema:
                type: object
                required: [index, level]
                properties:
                  index: { type: integer, description: A log index from which the level applies. }
                  level: { type: integer, description: The cluster's level. }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/Refused' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /drain:
    get:
      summary: Report the progress of draining this server
      parameters:
        - name: lacking
          in: query
          description: List the pending messages that this server has dropped instead.
          schema: { $ref: '#/components/schemas/Flag' }
      responses:
        '200':
          description: OK
          content:
            {
              application/json:
                {
                  schema:
                    {
                      oneOf:
                        [{ $ref: '#/components/schemas/Drain' }, { $ref: '#/components/schemas/Lacking' }],
                    },
                },
            }
        '403': { $ref: '#/components/responses/Forbidden' }
    post:
      summary: Drain this server, cancel that, or stop the server
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [wish]
              properties:
                wish: { enum: [drain, undo, leave] }
                afterDrain:
                  {
                    type: boolean,
                    description: 'With `leave` in strict mode: refuse if the drain was cancelled.',
                  }
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Drain' } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/Refused' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /promote:
    post:
      summary: Make this strict server the root, at the risk of losing messages
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [acceptLoss]
              properties:
                acceptLoss: { const: true }
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Promoted' } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/Refused' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /servers:
    get:
      summary: List the servers of the cluster
      parameters:
        - name: status
          in: query
          description: Include each server's status.
          schema: { $ref: '#/components/schemas/Flag' }
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Servers' } } }
        '403': { $ref: '#/components/responses/Forbidden' }
  /load:
    get:
      summary: Report this server's load
      parameters:
        - name: after
          in: query
          description: Count the topics of the messages after this log index.
          schema: { type: integer }
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Load' } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /backup:
    get:
      summary: Download a backup of this server's data
      parameters:
        - name: allow-stale
          in: query
          description: Also if the data may be stale.
          schema: { $ref: '#/components/schemas/Flag' }
      responses:
        '200': { description: A file for `jwp restore`., content: { application/octet-stream: {} } }
        '403': { $ref: '#/components/responses/Forbidden' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /server-events:
    get:
      summary: Read or follow this server's events
      parameters:
        - name: last
          in: query
          description: How many past events to send; all that are kept by default.
          schema: { type: integer }
        - { name: follow, in: query, schema: { type: boolean } }
      responses:
        '200':
          description: One event per line. Empty lines are heartbeats.
          content: { application/x-ndjson: { schema: { $ref: '#/components/schemas/Event' } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /trace:
    get:
      summary: Trace a sample of the messages at this server, for up to ten minutes
      parameters:
        - $ref: '#/components/parameters/filter'
        - name: rate
          in: query
          description: Messages per second.
          schema: { type: number, exclusiveMinimum: 0, maximum: 50, default: 5 }
        - name: activities
          in: query
          description: Include the payloads.
          schema: { $ref: '#/components/schemas/Flag' }
      responses:
        '200':
          {
            description: One record per line.,
            content: { application/x-ndjson: { schema: { type: object } } },
          }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /tree/code:
    post:
      summary: Issue a single-use code for the live page, valid for 30 seconds
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                operator: { type: boolean, description: The code yields an operator pass. }
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Code' } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
  /tree/pass:
    post:
      summary: Exchange a code for a pass
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [code]
              properties:
                code: { type: string }
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Pass' } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
  /tree/events:
    get:
      summary: Follow the tree of servers
      description: Needs no credentials from the server's host, unless the server has an `--http-token`.
      security: [statusPass: [], operatorPass: [], httpToken: [], {}]
      responses:
        '200':
          description: |
            An event `may` with `{"act": boolean}`, then the whole tree and its changes as JSON in unnamed events.
          content: { text/event-stream: {} }
        '403': { $ref: '#/components/responses/Forbidden' }
        '503': { $ref: '#/components/responses/Unavailable' }
  /tree/act:
    post:
      summary: Kill, pause, resume or start a server of `jwp up` or `jwp demo`
      description: Only the page of those commands supports it. A server answers 404.
      security: [statusPass: [], operatorPass: []]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [does, name]
              properties:
                does: { enum: [kill, pause, resume, start] }
                name: { type: string }
      responses:
        '200': { description: Done., content: { application/json: { schema: { type: object } } } }
        '400': { $ref: '#/components/responses/Invalid' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NotFound' }
        '409': { $ref: '#/components/responses/Refused' }
  /status:
    get:
      summary: Report this server's status
      security: [httpToken: [], {}]
      responses:
        '200':
          description: OK
          content: { application/json: { schema: { $ref: '#/components/schemas/Status' } } }
        '403': { $ref: '#/components/responses/Text' }
  /metrics:
    get:
      summary: Report this server's metrics
      security: [httpToken: [], {}]
      responses:
        '200': { description: The text format of Prometheus., content: { text/plain: {} } }
        '403': { $ref: '#/components/responses/Text' }
        '503': { $ref: '#/components/responses/Text' }
  /healthz:
    get:
      summary: Check that this server is ready for clients
      security: []
      responses:
        '200': { $ref: '#/components/responses/Text' }
        '503': { $ref: '#/components/responses/Text' }
  /livez:
    get:
      summary: Check that this server's event loop runs
      security: []
      responses:
        '200': { $ref: '#/components/responses/Text' }

components:
  securitySchemes:
    operatorToken: { type: http, scheme: bearer, description: "The server's `--operator-token`." }
    operatorPass:
      type: http
      scheme: bearer
      description: |
        From `/tree/pass`, for a code with the scope `operator`. It is valid for a day, at every server with the
        operator token of the one that issued it.
    statusPass:
      { type: http, scheme: bearer, description: 'From `/tree/pass`, for a code with the scope `status`.' }
    httpToken:
      type: http
      scheme: bearer
      description: The server's `--http-token`. A direct request from the server's host needs none for its status.

  parameters:
    id:
      name: id
      in: query
      required: true
      description: A connection, an MQTT client id or device name, or a user name, in this order of preference.
      schema: { type: string }
    protocol:
      name: protocol
      in: query
      description: Chooses between an MQTT session and a device of the same name.
      schema: { enum: [mqtt, json, sse, http] }
    user:
      { name: user, in: query, description: Chooses among several users' clients., schema: { type: string } }
    filter: { name: filter, in: query, description: A topic filter., schema: { type: string } }
    order:
      name: order
      in: query
      description: By default, names ascend and numbers descend.
      schema: { enum: [asc, desc] }
    limit: { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 1000, default: 100 } }
    cursor:
      name: cursor
      in: query
      description: The field `next` of the previous page, which must have the same sort and order.
      schema: { type: string }

  responses:
    Changed:
      description: The change is committed.
      content: { application/json: { schema: { $ref: '#/components/schemas/Change' } } }
    Invalid:
      description: The request is invalid. The client, topic and message routes also reject unknown parameters.
      content: { application/json: { schema: { $ref: '#/components/schemas/Error' } } }
    Forbidden:
      description: The credentials are missing or wrong, or a remote request lacks TLS.
      content: { application/json: { schema: { $ref: '#/components/schemas/Error' } } }
    NotFound:
      description: What the request names does not exist.
      content: { application/json: { schema: { $ref: '#/components/schemas/Error' } } }
    Refused:
      description: The change was not made.
      content: { application/json: { schema: { $ref: '#/components/schemas/Error' } } }
    Unavailable:
      description: The server is busy, or the change is not confirmed. The message says if it may still take effect.
      content: { application/json: { schema: { $ref: '#/components/schemas/Error' } } }
    ClientError:
      description: '404: the id is unknown. 409: it is ambiguous, or the kick was refused.'
      content:
        application/json:
          schema:
            allOf: [{ $ref: '#/components/schemas/Error' }]
            properties:
              candidates:
                type: array
                items: { $ref: '#/components/schemas/ClientDetail' }
                description: 'Up to 20 clients that an ambiguous id may mean, without their filters.'
              unanswered: { $ref: '#/components/schemas/Unanswered' }
    Text: { description: '`ok`, or the reason for the failure.', content: { text/plain: {} } }

  schemas:
    Line: { type: string, maxLength: 200, description: One line without control characters. }
    By: { $ref: '#/components/schemas/Line', description: The name for the audit log. It is not verified. }
    Flag: { type: string, description: Its presence counts; its value is ignored. }
    Protocol: { enum: [mqtt, json, sse, http] }
    Limit: { type: [number, 'null'], description: Null or absent if there is no limit. }
    Unanswered:
      type: array
      description: The servers that the answer does not cover.
      items:
        type: object
        required: [server, reason]
        properties:
          server: { type: string }
          reason: { type: string }
    Error:
      type: object
      required: [error]
      properties:
        error: { type: string }
    Change:
      type: object
      required: [index]
      properties:
        index: { type: integer, description: The log index of the change. }
        count: { type: integer, description: How many things it removed or retried. }
        unreached:
          type: array
          items: { type: string }
          description: >-
            The servers that have dropped out of the cluster, and so lack the change. Empty if their names are unknown.
            Absent if there is none, and in strict mode.
    Page:
      type: object
      required: [total, unanswered]
      properties:
        total: { type: integer, description: The matches on all pages. }
        next: { type: string, description: The cursor of the next page. Absent on the last one. }
        unanswered: { $ref: '#/components/schemas/Unanswered' }

    Client:
      type: object
      required: [id, state, protocol, subscriptions, inFlight, lag]
      properties:
        id:
          type: string
          description: 'Identifies the client in requests: its client id, or else its connection or user.'
        clientId:
          type: string
          description: 'The MQTT client id or device name, truncated to 256 characters.'
        connection: { type: string, description: Unique in the cluster. }
        username: { type: string }
        state: { enum: [connecting, connected, offline, unreachable] }
        protocol: { $ref: '#/components/schemas/Protocol' }
        address: { type: string }
        server: { type: string }
        sinceMs: { type: number, description: When it connected or went offline. }
        subscriptions: { type: integer }
        inFlight: { type: integer, description: Sent and not acknowledged. }
        lag: { type: integer, description: Messages that match its subscriptions and have not been sent. }
        isLagUpperBound: { type: boolean }
        hasMissed: { type: boolean, description: The server has dropped messages that it waits for. }
    ClientDetail:
      allOf: [{ $ref: '#/components/schemas/Client' }]
      required: [filters, refused]
      properties:
        filters:
          type: array
          items: { $ref: '#/components/schemas/Subscription' }
          description: 'At most 1,000.'
        refused:
          type: array
          items:
            type: object
            required: [filter, reason]
            properties:
              filter: { type: string }
              reason: { enum: [acl, quota, invalid] }
        window: { type: integer, description: How many messages may be in flight. }
        mqtt:
          type: object
          required: [expiryMs]
          properties:
            expiryMs: { type: number, description: A duration. 0 for a clean session. }
            version: { enum: ['3.1', '3.1.1', '5.0'] }
            keepAliveSeconds: { type: number }
            maximumPacketSize: { type: integer }
        will:
          type: object
          required: [topic, payload, qos, retain, delayMs]
          properties:
            topic: { type: string }
            payload: { $ref: '#/components/schemas/Payload' }
            qos: { type: integer }
            retain: { type: boolean }
            delayMs: { type: number, description: A duration. }
        lastDisconnect:
          type: object
          required: [reason, info, atMs, server]
          properties:
            reason: { type: string, examples: [normal, keep-alive-timeout, taken-over, kicked, server-lost] }
            info: { type: string }
            atMs: { type: number }
            server: { type: string }
            address: { type: string }
    Subscription:
      type: object
      required: [filter, isDurable]
      properties:
        filter: { type: string }
        qos: { type: integer }
        isDurable: { type: boolean }
        group: { type: string }
        noLocal: { type: boolean }
    ClientPage:
      allOf: [{ $ref: '#/components/schemas/Page' }]
      required: [clients]
      properties:
        clients: { type: array, items: { $ref: '#/components/schemas/Client' } }
    ClientAnswer:
      type: object
      required: [client, unanswered]
      properties:
        client: { $ref: '#/components/schemas/ClientDetail' }
        unanswered: { $ref: '#/components/schemas/Unanswered' }
    KickAnswer:
      allOf: [{ $ref: '#/components/schemas/Change' }]
      required: [client]
      properties:
        client: { $ref: '#/components/schemas/ClientDetail' }
    WhyAnswer:
      allOf: [{ $ref: '#/components/schemas/ClientAnswer' }]
      required: [topic, verdict, reasons]
      properties:
        topic: { type: string }
        verdict: { enum: ['yes', later, maybe, 'no'] }
        reasons:
          type: array
          items: { $ref: '#/components/schemas/Reason' }
          description: The deciding reason comes first.
    Reason:
      type: object
      required: [code, info]
      properties:
        code:
          {
            enum:
              [
                subscribed,
                shared,
                connecting,
                offline,
                unreachable,
                no-filter,
                acl,
                quota,
                window-full,
                socket-full,
                messages-missed,
              ],
          }
        info: { type: string }
        filter: { type: string, description: 'The filter that matches, was refused, or is nearest.' }
        rule:
          type: object
          required: [who, filter]
          properties:
            who: { type: string, description: "Or `login`, for a rule from the client's credentials." }
            filter: { type: string }

    Payload:
      type: object
      required: [bytes, encoding, data, isTruncated]
      properties:
        bytes: { type: integer, description: The size of the whole payload. }
        encoding: { enum: [text, hex] }
        data: { type: string }
        isTruncated: { type: boolean }
    Message:
      type: object
      required: [topic, atMs, cursor, username, retain, payload]
      properties:
        topic: { type: string, description: '`$broadcast` if it has none.' }
        atMs: { type: number }
        cursor: { type: string }
        username: { type: string }
        retain: { type: boolean }
        payload: { $ref: '#/components/schemas/Payload' }
        dead:
          type: object
          required: [reason, attempts, topic, publisher, n, timestamp]
          properties:
            reason: { enum: [failed, lease-expired, member-lost, unknown] }
            error: { type: string }
            attempts: { type: integer }
            topic: { type: string }
            publisher: { type: string }
            n: { type: integer }
            timestamp: { type: number }
    MessagePage:
      type: object
      required: [messages, after]
      properties:
        messages: { type: array, items: { $ref: '#/components/schemas/Message' }, description: Newest first. }
        before: { type: string, description: Absent if there are no older messages. }
        after: { type: string }
    Topic:
      type: object
      required: [topic, messages, bytes, subscribers, offlineSubscribers, groups]
      properties:
        topic: { type: string }
        messages: { type: integer }
        bytes: { type: number }
        last: { $ref: '#/components/schemas/Message' }
        retained: { $ref: '#/components/schemas/Message' }
        policy: { $ref: '#/components/schemas/Policy' }
        subscribers: { type: integer, description: 'Connected subscribers, without group members.' }
        offlineSubscribers: { type: integer }
        groups: { type: array, items: { type: string } }
    TopicPage:
      allOf: [{ $ref: '#/components/schemas/Page' }]
      required: [topics]
      properties:
        topics: { type: array, items: { $ref: '#/components/schemas/Topic' } }
    TopicLevel:
      allOf: [{ $ref: '#/components/schemas/Page' }]
      required: [nodes]
      properties:
        nodes:
          type: array
          items:
            type: object
            required: [path, below]
            properties:
              path: { type: string }
              below: { type: integer, description: The number of topics under it. }
              topic: { $ref: '#/components/schemas/Topic' }

    Groups:
      type: object
      required: [groups]
      properties:
        groups:
          type: array
          items:
            type: object
            required: [name, filter, isDurable, members, lag, inFlight, deadLetters, missed]
            properties:
              name: { type: string }
              filter: { type: string }
              isDurable: { type: boolean }
              members:
                type: array
                items:
                  type: object
                  required: [username, server, concurrency, inFlight]
                  properties:
                    username: { type: string }
                    server: { type: string }
                    concurrency: { type: integer }
                    inFlight: { type: integer }
              lag: { type: integer }
              inFlight: { type: integer }
              deadLetters: { type: integer }
              missed: { type: integer }
    Sessions:
      type: object
      required: [more, sessions]
      properties:
        more: { type: integer, description: How many sessions are left out. }
        sessions:
          type: array
          items:
            type: object
            required: [username, clientId, expiryMs, subscriptions, bytes]
            properties:
              username: { type: string }
              clientId: { type: string }
              server: { type: string }
              offlineSinceMs: { type: number }
              expiryMs: { type: number, description: A duration. 0 for a clean session. }
              subscriptions: { type: integer }
              bytes: { type: number }
              filters:
                type: array
                items:
                  type: object
                  required: [filter, qos]
                  properties:
                    filter: { type: string }
                    qos: { type: integer }
    Users:
      oneOf:
        - type: object
          required: [status, sessions]
          properties:
            status: { $ref: '#/components/schemas/Status' }
            sessions:
              type: array
              items:
                type: object
                required: [username, sinceMs, behind]
                properties:
                  username: { type: string }
                  device: { type: string }
                  sinceMs: { type: number }
                  behind: { type: integer, description: Its lag. }
                  address: { type: string }
        - type: object
          required: [user]
          properties:
            user: { $ref: '#/components/schemas/User' }
        - type: object
          required: [users, more]
          properties:
            users: { type: array, items: { $ref: '#/components/schemas/User' } }
            more: { type: integer }
    User:
      type: object
      required: [username, recipients]
      properties:
        username: { type: string }
        banned: { type: string, description: 'The reason, which may be empty.' }
        recipients:
          type: array
          items:
            type: object
            required: [servers, owed]
            properties:
              device: { type: string }
              servers: { type: array, items: { type: string } }
              owed: { type: integer, description: Its pending messages. }
              awaySince: { type: number, description: A timestamp of the log. }
    Rule:
      type: object
      required: [who, may, filter, verdict]
      properties:
        who: { type: string, examples: [everyone, anonymous, users, 'user:ann'] }
        may: { enum: [publish, subscribe, group] }
        filter: { type: string }
        verdict: { enum: [allow, deny, default] }
        literal: { type: boolean, description: Placeholders in the filter are plain text. }
    Rules:
      type: object
      required: [rules]
      properties:
        rules: { type: array, items: { $ref: '#/components/schemas/Rule' } }
        settings:
          type: object
          description: The settings in force at this server. `local` admits only programs on its machine.
          required: [anonymous, registration, access]
          properties:
            anonymous: { enum: [allow, deny, local] }
            registration: { enum: [open, closed, local] }
            access: { enum: [open, closed] }
    Limits:
      type: object
      properties:
        ageMs: { $ref: '#/components/schemas/Limit' }
        messages: { $ref: '#/components/schemas/Limit' }
        bytes: { $ref: '#/components/schemas/Limit' }
    Policy:
      allOf: [{ $ref: '#/components/schemas/Limits' }]
      required: [filter]
      properties:
        filter: { type: string }
    Retention:
      type: object
      required: [policies, default]
      properties:
        policies: { type: array, items: { $ref: '#/components/schemas/Policy' } }
        default: { $ref: '#/components/schemas/Limits' }
    Usage:
      type: object
      required: [quotas]
      properties:
        quotas:
          type: array
          items:
            type: object
            required: [name, unit, used, limit, refusals, users]
            properties:
              name: { type: string }
              unit: { enum: [bytes, count] }
              used: { type: number }
              limit: { $ref: '#/components/schemas/Limit' }
              refusals: { type: integer }
              users:
                type: array
                items:
                  type: object
                  required: [username, used]
                  properties:
                    username: { type: string }
                    used: { type: number }
    Log:
      oneOf:
        - type: object
          required: [first, applied, next, entries]
          properties:
            first: { type: integer }
            applied: { type: integer }
            next: { type: integer, description: The parameter `from` for the next entries. }
            entries:
              type: array
              items:
                type: object
                required: [place, time, kind, publisher, n, says]
                properties:
                  place: { type: integer, description: The log index. }
                  time: { type: string }
                  kind: { type: string }
                  publisher: { type: string }
                  n: { type: integer }
                  topic: { type: string }
                  says: { type: string }
        - type: object
          required: [changes]
          properties:
            changes:
              type: array
              items:
                type: object
                required: [place, time, by, says]
                properties:
                  place: { type: integer, description: The log index. }
                  time: { type: string }
                  by: { type: string }
                  says: { type: string }

    Level:
      type: object
      required: [level, speaks, behind, newest]
      properties:
        level: { type: integer }
        speaks: { type: integer, description: The newest level that all servers support. }
        behind:
          { type: array, items: { type: string }, description: The servers that do not support `newest`. }
        newest: { type: integer, description: The newest level that this server supports. }
        servers:
          type: array
          items:
            type: object
            required: [name, version]
            properties:
              name: { type: string }
              version: { type: string }
              speaks: { type: integer, description: The newest level that it supports. }
        unanswered: { $ref: '#/components/schemas/Unanswered' }
    Drain:
      type: object
      required: [server, isOn, isDone, clients, children, isRoot]
      properties:
        server: { type: string }
        isOn: { type: boolean }
        isDone: { type: boolean }
        clients: { type: integer }
        children: { type: integer }
        isRoot: { type: boolean }
        waitsFor: { type: string }
    Lacking:
      type: object
      required: [lacking]
      properties:
        lacking:
          {
            type: array,
            items:
              {
                type: array,
                prefixItems: [{ type: string }, { type: integer }],
                description: A topic and a log index.,
              },
          }
    Promoted:
      type: object
      additionalProperties: true
      required: [server]
      properties:
        server: { type: string }
        term: { type: integer }
        members: { type: array, items: { type: string } }
    Servers:
      type: object
      required: [servers]
      properties:
        servers:
          type: array
          items:
            type: object
            required: [name, place]
            properties:
              name: { type: string }
              place: { type: string, description: 'Its `host:port`.' }
              status: { $ref: '#/components/schemas/Status' }
        silent:
          type: array
          description: The servers that others list, but that did not answer.
          items:
            type: object
            required: [endpoint, reason]
            properties:
              endpoint: { type: object }
              id: { type: string }
              reason: { type: string }
        self: { type: string, description: The name of the server that answers. }
        isProxied: { type: boolean, description: The request is known to have come through a proxy. }
    Load:
      type: object
      required: [nowMs, status, figures, report, cpuMs, memoryBytes]
      properties:
        nowMs: { type: number }
        status: { $ref: '#/components/schemas/Status' }
        figures: { type: object }
        report:
          type: object
          additionalProperties: true
          required: [slowReaders]
          properties:
            slowReaders:
              type: array
              items:
                type: object
                required: [client, username, behind]
                properties:
                  client: { type: number }
                  username: { type: string }
                  device: { type: string }
                  behind: { type: integer, description: Its lag. }
        cpuMs: { type: number, description: Processor time since the start. }
        memoryBytes: { type: integer }
    Status:
      type: object
      additionalProperties: true
      required: [id, name, version, role, children, clients, log]
      properties:
        id: { type: string }
        name: { type: string }
        version: { type: string }
        role: { enum: [root, child, orphan] }
        children: { type: array, items: { type: object } }
        clients: { type: integer }
        log: { type: object }
    Event:
      type: object
      additionalProperties: true
      required: [timestamp, server, event, eventId, message]
      properties:
        timestamp: { type: string }
        server: { type: string }
        event: { type: string }
        eventId: { type: string }
        message: { type: string }
    Code:
      type: object
      required: [code, scope]
      properties:
        code: { type: string }
        scope: { enum: [status, operator] }
    Pass:
      type: object
      required: [pass]
      properties:
        pass: { type: string }
