import { getExitCode } from '../../packages/cli/src/errors.ts';
import { ERROR_REASONS } from '../../packages/contracts/src/error-reasons.ts';
import { ColonnadeError, ERROR_CODES } from '../../packages/contracts/src/errors.ts';
import { HTTP_PROBLEMS } from '../../services/pillar-api/src/http/problem.ts';
import { inlineCode, readDocComments, renderPage, renderTable } from './markdown.ts';

const source = new URL('../../packages/contracts/src/errors.ts', import.meta.url);
const reasonsSource = new URL('error-reasons.ts', source);

function renderReasonsTable(): string {
  const meanings = readDocComments(reasonsSource, Object.keys(ERROR_REASONS));
  const rows = Object.entries(ERROR_REASONS).map(([name, fields]) => [
    inlineCode(name),
    meanings.get(name) ?? '',
    Object.keys(fields).map(inlineCode).join(', '),
  ]);
  return renderTable(['reason', 'meaning', 'fields of `details`'], rows);
}

export function renderErrorsPage(): string {
  const meanings = readDocComments(source, ERROR_CODES);
  const rows = ERROR_CODES.map((name) => {
    const error = new ColonnadeError(name, '');
    return [
      inlineCode(name),
      meanings.get(name) ?? '',
      String(HTTP_PROBLEMS[name].status),
      error.retryable ? 'yes' : '',
      String(getExitCode(error)),
    ];
  });
  return renderPage(
    'Error codes',
    'Every part of Colonnade uses these codes. Over HTTP, they appear in the `code` field of the problem document (`application/problem+json`), and over NATS in the `Nats-Service-Error` header. A Salt master shows them as `COLONNADE_…` (see [Troubleshooting](../operate/troubleshooting.md#salt-shows-colonnade_)).',
    'If a code is marked “try again”, the same request may succeed later. If the response has a `Retry-After` header, wait that long first.',
    renderTable(['code', 'meaning', 'HTTP', 'try again', 'exit code of `colonnade`'], rows),
    '## Reasons',
    "One code can have several causes, so a problem document may also have a `reason`, and `details` that belong to that reason. Both are stable, unlike the text in `detail`. Later releases add reasons and fields, so fall back on the code if you don't know the reason. With `--json`, the CLI prints the problem document on standard error.",
    renderReasonsTable(),
    '`protections` is a list of strings, and every other field is a string. `summary` is the message without its advice about flags or requests, for clients that offer neither.',
  );
}
