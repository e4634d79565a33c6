import assert from 'node:assert/strict';
import { Ajv2020 } from 'ajv/dist/2020.js';
import formats from 'ajv-formats';

/** Returns a function that asserts that a value fits the schema under some keys of an OpenAPI or AsyncAPI document. */
export function createSchemaChecker(document: object): (keys: readonly string[], value: unknown) => void {
  const ajv = new Ajv2020({ strict: false, validateSchema: false, inlineRefs: false });
  formats.default(ajv).addSchema(document, 'api');
  return (keys, value) => {
    const pointer = keys.map((key) => encodeURIComponent(key.replaceAll('/', '~1'))).join('/');
    assert.ok(ajv.validate(`api#/${pointer}`, value), `${keys.join(' ')}: ${ajv.errorsText()}`);
  };
}
