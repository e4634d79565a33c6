// The CLI and the console describe records in everyday words, so a filter accepts those as well as the stored ones.

const VERBS_BY_WORD = new Map([
  ['change', ['update', 'patch']],
  ['read', ['get']],
]);

/** Lists the stored verbs that a word may stand for, such as `update` for `Changed`. */
export function expandVerb(text: string): string[] {
  const word = text.toLowerCase();
  const stems = word.endsWith('ed') ? [word.slice(0, -1), word.slice(0, -2), word.replace(/ied$/u, 'y')] : [];
  const words = [word, ...stems];
  return [...new Set([text, ...words, ...words.flatMap((verb) => VERBS_BY_WORD.get(verb) ?? [])])];
}

/** Lists the stored resources that a word may stand for, such as `pillars/reveal` for `Pillar/reveal`. */
export function expandResource(text: string): string[] {
  const [resource = '', ...subresource] = text.toLowerCase().replace('enrollment', 'enrolment').split('/');
  const plural = /(?<!s)s$/u.test(resource) ? resource : toPlural(resource);
  return [...new Set([text, ...[resource, plural].map((name) => [name, ...subresource].join('/'))])];
}

function toPlural(noun: string): string {
  return `${noun.replace(/(?<![aeiou])y$/u, 'ie').replace(/s$/u, 'se')}s`;
}
