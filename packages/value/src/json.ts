// The part of this package that also runs in a browser.
export { stringifyOrdered } from './canonical.ts';
export {
  describeNormalizedScalar,
  describeValueShape,
  describeValueType,
  getValueType,
  type ValueType,
} from './describe.ts';
export { escapeInvisible, formatName, getNameWarning } from './invisible.ts';
export { orderedEntries, toOrderedObject, valuesEqualWithKeyOrder } from './key-order.ts';
export { findMisreadSecret } from './misread-secret.ts';
export { parseValue } from './parse.ts';
export {
  asExactText,
  asJson,
  asText,
  type ParsedInput,
  parseUserInput,
  tryParseJson,
} from './parse-input.ts';
export { isMapping, type Value, type ValueObject } from './value.ts';
