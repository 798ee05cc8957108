/** A set of a segment's messages, with one bit for each. It takes no memory while it is empty. */
export class Bits {
  constructor(public bytes: Uint8Array = new Uint8Array(0)) {}

  has(position: number): boolean {
    const k = position >>> 3
    return k < this.bytes.length && (this.bytes[k]! & (1 << (position & 7))) !== 0
  }

  add(from: number, to: number): void {
    if (to > 8 * this.bytes.length) {
      const larger = new Uint8Array(Math.ceil((1.25 * to) / 8))
      larger.set(this.bytes)
      this.bytes = larger
    }
    for (let at = from; at < to; at++) this.bytes[at >>> 3]! |= 1 << (at & 7)
  }

  delete(from: number, to: number): void {
    for (let at = from; at < Math.min(to, 8 * this.bytes.length); at++)
      this.bytes[at >>> 3]! &= ~(1 << (at & 7))
  }

  /** The first position in [`from`, `to`) that is in the set, or that is not, according to `isIn`; else `to`. */
  next(from: number, to: number, isIn: boolean): number {
    const end = Math.min(to, 8 * this.bytes.length)
    const others = isIn ? 0 : 0xff
    let at = from
    while (at < end && this.has(at) !== isIn) at = this.bytes[at >>> 3] === others ? (at | 7) + 1 : at + 1
    return at >= end && isIn ? to : Math.min(at, to)
  }

  /** The position after the last one in [`from`, `to`) that is not in the set; else `from`. */
  endOfOthers(from: number, to: number): number {
    let end = to
    while (end > from && this.has(end - 1))
      end = this.bytes[(end - 1) >>> 3] === 0xff ? (end - 1) & ~7 : end - 1
    return Math.max(from, end)
  }

  copy(): Bits {
    return new Bits(this.bytes.slice())
  }
}
