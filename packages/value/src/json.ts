// The part of this package that also runs in a browser.
export { orderedText } from './canonical.ts';
export {
  describeOmission,
  describeRespelling,
  describeValue,
  nameType,
  typeOfValue,
  type ValueType,
} from './describe.ts';
export { escapeInvisible, showName, warnAboutName } from './invisible.ts';
export { entriesOf, objectOf, valuesIdentical } from './order.ts';
export { parseValue } from './parse.ts';
export { asExactText, asJson, asText, readTyped, type Typed, tryJson } from './typed.ts';
export { isMapping, type Value, type ValueObject } from './value.ts';
