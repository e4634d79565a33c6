// @ts-nocheck: this file runs in a browser, and the project does not include the DOM types.
// Renders /openapi.json. Strings are never inserted as HTML, and nothing is loaded from other origins.

/** @param {string} name @param {...(Node | string)} children */
function element(name, ...children) {
  const made = document.createElement(name);
  made.append(...children);
  return made;
}

/** Renders a string in which backticks mark code. */
function prose(text = '') {
  return text.split('`').map((part, at) => (at % 2 === 1 ? element('code', part) : part));
}

function link(id, text) {
  return Object.assign(element('a', text), { href: `#${id}` });
}

function table(title, rows) {
  if (rows.length === 0) return [];
  const lines = rows.map((cells) => element('tr', ...cells.map((cell) => element('td', ...prose(cell)))));
  return [element('h3', title), element('table', ...lines)];
}

function typeOf(schema) {
  const choices = schema.enum?.map((one) => `\`${one}\``) ?? (schema.anyOf ?? schema.oneOf)?.map(typeOf);
  if (choices !== undefined) return [...new Set(choices)].join(', ');
  return schema.type === 'array' ? `list of ${typeOf(schema.items ?? {})}` : String(schema.type ?? 'any');
}

/** Builds a sample value for a schema, reusing the names and IDs from the example request. */
function sample(schema = {}, known = {}) {
  const [first] = schema.anyOf ?? schema.oneOf ?? [];
  if (first !== undefined) return sample(first, known);
  if (schema.type === 'array') return [sample(schema.items)];
  if (schema.type === 'object') {
    const fields = Object.entries(schema.properties ?? {});
    return Object.fromEntries(fields.map(([name, one]) => [name, sampleField(name, one, known)]));
  }
  return schema.const ?? schema.enum?.[0] ?? { integer: 1, number: 1.5, boolean: false }[schema.type] ?? '…';
}

/** Never reuses the request's `value`, because responses mask secrets. */
function sampleField(name, schema, known) {
  if (name === 'next_cursor') return null;
  if (name.endsWith('_at') || schema.format === 'date-time') return '2026-01-31T12:00:00.000Z';
  const isRepeated = name !== 'value' && typeof known[name] === schema.type;
  return isRepeated ? known[name] : sample(schema);
}

function fields({ parameters = [], requestBody }) {
  const { properties = {}, required = [] } = requestBody?.content['application/json']?.schema ?? {};
  const inBody = Object.entries(properties).map(([name, schema]) => {
    return { name, in: 'body', required: required.includes(name), schema, description: schema.description };
  });
  return [...parameters, ...inBody].map((one) => {
    return [`\`${one.name}\``, `${one.in}${one.required ? ', required' : ''}`, typeOf(one.schema), one.description];
  });
}

function answerText([type, media], known) {
  if (type === 'application/json') return JSON.stringify(sample(media.schema, known), undefined, 2);
  const events = media['x-oai-itemSchema']?.oneOf.map(({ properties: { event, data } }) => {
    return `event: ${event.const}\ndata: ${JSON.stringify(sample(data.contentSchema))}`;
  });
  return events?.join('\n\n') ?? type;
}

function errors({ parameters = [], requestBody }) {
  const hasEtag = parameters.some(({ name }) => name === 'If-Match');
  return [
    ['401, 403', 'The token is not valid, or lacks the permission.'],
    parameters.some((one) => one.in === 'path') && ['404', 'There is no such record.'],
    hasEtag && ['412, 428', 'The record has changed since it was read, or `If-Match` is missing.'],
    requestBody && ['409', 'The request conflicts with what is stored.'],
    (requestBody || parameters.length > 0) && ['400, 422', 'The input is refused. `field` says where.'],
    ['429, 503', 'Try again after `Retry-After` seconds.'],
  ].filter(Boolean);
}

function quoted(text) {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

function curl(method, path, { parameters: list = [], requestBody }) {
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
    lines.push(`-H 'Content-Type: application/json' -d ${quoted(JSON.stringify(body))}`);
  }
  const search = query.size === 0 ? '' : `?${query}`;
  lines.push(`"$URL${url}${search}"`);
  return lines.join(' \\\n  ');
}

function operation(method, path, it) {
  const known = it.requestBody?.content['application/json']?.example;
  const answers = Object.entries(it.responses)
    .filter(([status]) => status !== 'default')
    .flatMap(([status, { content = {} }]) => [
      element('h3', `Answer ${status}, with made-up values`),
      ...Object.entries(content).map((one) => element('pre', answerText(one, known))),
    ]);
  const verb = Object.assign(element('code', `${method.toUpperCase()} `), { className: method });
  const made = element(
    'details',
    element('summary', verb, element('code', path), element('span', ...prose(it.summary))),
    element('p', ...prose(it.description), ' ', link(it.operationId, 'Link to this operation')),
    ...table('Input', fields(it)),
    element('h3', 'Example'),
    element('pre', curl(method, path, it)),
    ...answers,
    ...table('Common errors', errors(it)),
  );
  return Object.assign(made, { id: it.operationId });
}

/** Replaces references with their schemas. A schema that contains itself is expanded only once. */
function expand(part, schemas, within = []) {
  if (typeof part !== 'object' || part === null) return part;
  if (Array.isArray(part)) return part.map((one) => expand(one, schemas, within));
  const { $ref, ...rest } = part;
  const name = $ref?.split('#/components/schemas/')[1];
  if (within.includes(name)) return { type: 'object' };
  if (name !== undefined) return expand({ ...schemas[name], ...rest }, schemas, [...within, name]);
  return Object.fromEntries(Object.entries(part).map(([key, one]) => [key, expand(one, schemas, within)]));
}

const answer = await fetch('openapi.json');
const api = await answer.json();
api.paths = expand(api.paths, api.components.schemas);
document.querySelector('#about').append(...prose(api.info.description));
const groups = Map.groupBy(
  Object.entries(api.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, it]) => ({ method, path, it })),
  ),
  ({ it }) => it.tags[0],
);
const main = document.querySelector('#operations');
const sections = [...groups].map(([tag, list]) => {
  const operations = list.map(({ method, path, it }) => operation(method, path, it));
  return Object.assign(element('section', element('h2', tag), ...operations), { id: tag });
});
main.replaceChildren(...sections);

function filter(text) {
  const words = text.toLowerCase().split(/\s+/u);
  for (const one of main.querySelectorAll('details')) {
    one.hidden = !words.every((word) => one.textContent.toLowerCase().includes(word));
  }
  for (const one of sections) one.hidden = !one.querySelector('details:not([hidden])');
  const shown = sections.filter(({ hidden }) => !hidden).map(({ id }) => id);
  document.querySelector('#contents').replaceChildren(...shown.sort().map((id) => link(id, id)));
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
