/** For lists that mostly have one item: an array that grows from empty takes 17 slots at once. */
export function appended<Item>(items: Item[] | undefined, item: Item): Item[] {
  if (items === undefined) return [item]
  items.push(item)
  return items
}
