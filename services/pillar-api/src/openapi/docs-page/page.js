// @ts-nocheck: this file runs in a browser, and the project does not include the DOM types.
// Renders /openapi.json. Strings are never inserted as HTML, and nothing is loaded from other origins.

/** @param {string} name @param {...(Node | string)} children */
function createElement(name, ...children) {
  const element = document.createElement(name);
  element.append(...children);
  return element;
}

/** Renders a string in which backticks mark code. */
function renderProse(text = '') {
  return text.split('`').map((part, index) => (index % 2 === 1 ? createElement('code', part) : part));
}

function renderLink(id, text) {
  return Object.assign(createElement('a', text), { href: `#${id}` });
}

function renderTable(title, rows) {
  if (rows.length === 0) return [];
  const lines = rows.map((cells) => createElement('tr', ...cells.map((cell) => createElement('td', ...renderProse(cell)))));
  return [createElement('h3', title), createElement('table', ...lines)];
}

function describeType(schema) {
  const choices = schema.enum?.map((choice) => `\`${choice}\``) ?? (schema.anyOf ?? schema.oneOf)?.map(describeType);
  if (choices !== undefined) return [...new Set(choices)].join(', ');
  return schema.type === 'array' ? `list of ${describeType(schema.items ?? {})}` : String(schema.type ?? 'any');
}

/** Builds a sample value for a schema, reusing the names and IDs from the example request. */
function buildSample(schema = {}, example = {}) {
  const [first] = schema.anyOf ?? schema.oneOf ?? [];
  if (first !== undefined) return buildSample(first, example);
  if (schema.type === 'array') return [buildSample(schema.items)];
  if (schema.type === 'object') {
    const fields = Object.entries(schema.properties ?? {});
    return Object.fromEntries(fields.map(([name, property]) => [name, buildSampleField(name, property, example)]));
  }
  return schema.const ?? schema.enum?.[0] ?? { integer: 1, number: 1.5, boolean: false }[schema.type] ?? '…';
}

/** Never reuses the request's `value`, because responses mask secrets. */
function buildSampleField(name, schema, example) {
  if (name === 'next_cursor') return null;
  if (name.endsWith('_at') || schema.format === 'date-time') return '2026-01-31T12:00:00.000Z';
  const isRepeated = name !== 'value' && typeof example[name] === schema.type;
  return isRepeated ? example[name] : buildSample(schema);
}

function listInputRows({ parameters = [], requestBody }) {
  const { properties = {}, required = [] } = requestBody?.content['application/json']?.schema ?? {};
  const inBody = Object.entries(properties).map(([name, schema]) => {
    return { name, in: 'body', required: required.includes(name), schema, description: schema.description };
  });
  return [...parameters, ...inBody].map((field) => {
    return [`\`${field.name}\``, `${field.in}${field.required ? ', required' : ''}`, describeType(field.schema), field.description];
  });
}

function formatSampleResponse([type, media], example) {
  if (type === 'application/json') return JSON.stringify(buildSample(media.schema, example), undefined, 2);
  const events = media['x-oai-itemSchema']?.oneOf.map(({ properties: { event, data } }) => {
    return `event: ${event.const}\ndata: ${JSON.stringify(buildSample(data.contentSchema))}`;
  });
  return events?.join('\n\n') ?? type;
}

function listErrorRows({ parameters = [], requestBody }) {
  const hasEtag = parameters.some(({ name }) => name === 'If-Match');
  return [
    ['401, 403', 'The token is not valid, or lacks the permission.'],
    parameters.some((parameter) => parameter.in === 'path') && ['404', 'There is no such record.'],
    hasEtag && ['412, 428', 'The record has changed since it was read, or `If-Match` is missing.'],
    requestBody && ['409', 'The request conflicts with what is stored.'],
    (requestBody || parameters.length > 0) && ['400, 422', 'The input is refused. `field` says where.'],
    ['429, 503', 'Try again after `Retry-After` seconds.'],
  ].filter(Boolean);
}

function shellQuote(text) {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

function buildCurlCommand(method, path, { parameters: list = [], requestBody }) {
  let url = path;
  const query = new URLSearchParams();
  const lines = [`curl -X ${method.toUpperCase()} -H "Authorization: Bearer $TOKEN"`];
  const has = (header) => list.some(({ name }) => name === header);
  if (method === 'put' && has('If-None-Match')) lines.push("-H 'If-None-Match: *'");
  else if (has('If-Match')) lines.push('-H "If-Match: $ETAG"');
  const [type = 'application/json'] = Object.keys(requestBody?.content ?? {});
  if (type !== 'application/json') lines.push(`-H 'Content-Type: ${type}' --data-binary @FILE`);
  for (const { name, in: place, example } of list) {
    if (example === undefined) continue;
    if (place === 'path') url = url.replace(`{${name}}`, encodeURIComponent(example));
    if (place === 'query') query.set(name, example);
  }
  const body = requestBody?.content['application/json']?.example;
  if (body !== undefined) {
    lines.push(`-H 'Content-Type: application/json' -d ${shellQuote(JSON.stringify(body))}`);
  }
  const search = query.size === 0 ? '' : `?${query}`;
  lines.push(`"$URL${url}${search}"`);
  return lines.join(' \\\n  ');
}

function renderOperation(method, path, operation) {
  const example = operation.requestBody?.content['application/json']?.example;
  const responses = Object.entries(operation.responses)
    .filter(([status]) => status !== 'default')
    .flatMap(([status, { content = {} }]) => [
      createElement('h3', `Answer ${status}, with made-up values`),
      ...Object.entries(content).map((entry) => createElement('pre', formatSampleResponse(entry, example))),
    ]);
  const verb = Object.assign(createElement('code', `${method.toUpperCase()} `), { className: method });
  const element = createElement(
    'details',
    createElement('summary', verb, createElement('code', path), createElement('span', ...renderProse(operation.summary))),
    createElement('p', ...renderProse(operation.description), ' ', renderLink(operation.operationId, 'Link to this operation')),
    ...renderTable('Input', listInputRows(operation)),
    createElement('h3', 'Example'),
    createElement('pre', buildCurlCommand(method, path, operation)),
    ...responses,
    ...renderTable('Common errors', listErrorRows(operation)),
  );
  return Object.assign(element, { id: operation.operationId });
}

/** Replaces references with their schemas. A schema that contains itself is expanded only once. */
function expandReferences(part, schemas, ancestors = []) {
  if (typeof part !== 'object' || part === null) return part;
  if (Array.isArray(part)) return part.map((child) => expandReferences(child, schemas, ancestors));
  const { $ref, ...rest } = part;
  const name = $ref?.split('#/components/schemas/')[1];
  if (ancestors.includes(name)) return { type: 'object' };
  if (name !== undefined) return expandReferences({ ...schemas[name], ...rest }, schemas, [...ancestors, name]);
  return Object.fromEntries(Object.entries(part).map(([key, child]) => [key, expandReferences(child, schemas, ancestors)]));
}

const response = await fetch('openapi.json');
const api = await response.json();
api.paths = expandReferences(api.paths, api.components.schemas);
document.querySelector('#about').append(...renderProse(api.info.description));
const groups = Map.groupBy(
  Object.entries(api.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ method, path, operation })),
  ),
  ({ operation }) => operation.tags[0],
);
const main = document.querySelector('#operations');
const sections = [...groups].map(([tag, list]) => {
  const operations = list.map(({ method, path, operation }) => renderOperation(method, path, operation));
  return Object.assign(createElement('section', createElement('h2', tag), ...operations), { id: tag });
});
main.replaceChildren(...sections);

function filter(text) {
  const words = text.toLowerCase().split(/\s+/u);
  for (const details of main.querySelectorAll('details')) {
    details.hidden = !words.every((word) => details.textContent.toLowerCase().includes(word));
  }
  for (const section of sections) section.hidden = !section.querySelector('details:not([hidden])');
  const visibleTags = sections.filter(({ hidden }) => !hidden).map(({ id }) => id);
  document.querySelector('#contents').replaceChildren(...visibleTags.sort().map((id) => renderLink(id, id)));
  document.querySelector('#count').textContent = `Operations: ${main.querySelectorAll('details:not([hidden])').length}`;
}

function openLinked() {
  const linked = document.getElementById(location.hash.slice(1));
  if (linked instanceof HTMLDetailsElement) linked.open = true;
  linked?.scrollIntoView();
}

document.querySelector('#filter').addEventListener('input', ({ target }) => filter(target.value));
addEventListener('hashchange', openLinked);
filter('');
openLinked();
