import { exitCodeOf } from '../../packages/cli/src/errors.ts';
import { ERROR_REASONS } from '../../packages/contracts/src/error-reasons.ts';
import { ColonnadeError, ERROR_CODES } from '../../packages/contracts/src/errors.ts';
import { PROBLEMS } from '../../services/pillar-api/src/http/problem.ts';
import { code, commentsOf, page, table } from './markdown.ts';

const source = new URL('../../packages/contracts/src/errors.ts', import.meta.url);
const reasonsSource = new URL('error-reasons.ts', source);

function renderReasonsTable(): string {
  const meanings = commentsOf(reasonsSource, Object.keys(ERROR_REASONS));
  const rows = Object.entries(ERROR_REASONS).map(([name, fields]) => [
    code(name),
    meanings.get(name) ?? '',
    Object.keys(fields).map(code).join(', '),
  ]);
  return table(['reason', 'meaning', 'fields of `details`'], rows);
}

export function errorsPage(): string {
  const meanings = commentsOf(source, ERROR_CODES);
  const rows = ERROR_CODES.map((name) => {
    const error = new ColonnadeError(name, '');
    return [
      code(name),
      meanings.get(name) ?? '',
      String(PROBLEMS[name].status),
      error.retryable ? 'yes' : '',
      String(exitCodeOf(error)),
    ];
  });
  return page(
    'Error codes',
    'Every part of Colonnade uses these codes. Over HTTP, they appear in the `code` field of the problem document (`application/problem+json`), and over NATS in the `Nats-Service-Error` header. A Salt master shows them as `COLONNADE_…` (see [Troubleshooting](../operate/troubleshooting.md#salt-shows-colonnade_)).',
    'If a code is marked “try again”, the same request may succeed later. If the response has a `Retry-After` header, wait that long first.',
    table(['code', 'meaning', 'HTTP', 'try again', 'exit code of `colonnade`'], rows),
    '## Reasons',
    'One code can have several causes, so a problem document may also have a `reason`, and `details` that belong to that reason. Both are stable. Use them instead of matching the text in `detail`, which is written for people and may be reworded. With `--json`, the CLI prints the problem document on standard error.',
    'Later releases add reasons and fields, and releases before 0.4.0 send neither. If the reason is absent or unknown to you, fall back on the code.',
    renderReasonsTable(),
    '`protections` is a list of strings, and every other field is a string. `summary` is the message without its advice about flags or requests, for clients that offer neither.',
  );
}
