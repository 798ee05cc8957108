import test from 'ava'
import { sliceBytes, SlicedOutput } from '#dist/sliced-output.js'

test('a long buffer reaches the socket one slice per drain, and later output follows it', (t) => {
  const written: Uint8Array[] = []
  const socket = {
    writableNeedDrain: false,
    write: (bytes: Uint8Array): boolean => !(socket.writableNeedDrain = written.push(bytes) > 0),
  }
  const output = new SlicedOutput(socket, undefined)
  const long = Uint8Array.from({ length: 3 * sliceBytes + 5 }, (_, k) => k % 251)
  output.write(long)
  output.write(Uint8Array.of(9))
  socket.writableNeedDrain = false
  output.flush()
  t.deepEqual([written.length, output.waitingBytes], [2, sliceBytes + 6])
  output.flush(true)
  t.is(output.waitingBytes, 0)
  t.true(Buffer.concat(written).equals(Buffer.concat([long, Uint8Array.of(9)])))
})
