import test from 'ava'
import { labelOf } from '#dist/live/short-name.js'

test("a server's label shows only the part of its name that differs from the other names", (t) => {
  for (const [names, labels] of [
    ['127.0.0.1:3781 127.0.0.1:3782', '3781 3782'],
    ['10.0.0.5:3781 10.0.0.17:3781', '5 17'],
    ['10.0.0.5:3781 10.0.0.5:3782', '3781 3782'],
    ['broker-eu.example.org:3781 broker-us.example.org:3781', 'eu us'],
    ['production1 production2', '…tion1 …tion2'],
    ['alpha frankfurt', 'alpha frank…'],
  ] as const) {
    const all = names.split(' ')
    t.is(all.map((name) => labelOf(name, all)).join(' '), labels)
  }
})
