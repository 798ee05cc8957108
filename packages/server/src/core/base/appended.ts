/** Appends to a list that usually has one item. Pushing to an empty array would allocate 17 slots at once. */
export function appended<Item>(items: Item[] | undefined, item: Item): Item[] {
  if (items === undefined) return [item]
  items.push(item)
  return items
}
