import { exitCodeOf } from '../../packages/cli/src/errors.ts';
import { ColonnadeError, ERROR_CODES } from '../../packages/contracts/src/errors.ts';
import { PROBLEMS } from '../../services/pillar-api/src/http/problem.ts';
import { code, commentsOf, page, table } from './markdown.ts';

const source = new URL('../../packages/contracts/src/errors.ts', import.meta.url);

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
    'Every part of Colonnade uses these codes. HTTP has them in `code` of the problem document (`application/problem+json`), NATS in the header `Nats-Service-Error`. A Salt master shows them as `COLONNADE_…` ([remedies](../operate/troubleshooting.md#salt-shows-colonnade_)).',
    'An answer with “try again” may succeed later without a change. Wait for `Retry-After` where the answer has it.',
    table(['code', 'meaning', 'HTTP', 'try again', 'exit code of `colonnade`'], rows),
  );
}
