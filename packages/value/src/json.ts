// The part of this package that also runs in a browser.
export { orderedText } from './canonical.ts';
export { entriesOf, valuesIdentical } from './order.ts';
export { parseValue } from './parse.ts';
export { isMapping, type Value, type ValueObject } from './value.ts';
