import type { ParsedOptions } from '../command.ts';
import { YES_OPTION } from '../terminal/prompt.ts';

export const ADOPT_OPTIONS = {
  from: { value: 'URL', help: 'the Salt.Box database: mongodb://host:port/database' },
  'key-file': { value: 'FILE', help: 'with --from: file (0600) with Salt.Box’s pillars_kek_b64' },
  user: { value: 'NAME', help: 'MongoDB user' },
  'password-file': { value: 'FILE', help: 'file (0600) with the user’s password' },
  'auth-database': { value: 'NAME', help: 'database in which the user is defined (default: admin)' },
  'ca-file': { value: 'FILE', help: 'CA certificate for MongoDB; turns on TLS' },
  'certificate-key-file': { value: 'FILE', help: 'PEM file with a client certificate and key for MongoDB' },
  'leave-out': {
    help: 'skip documents that do not fit; with --store, the source must not be the estate’s own collection',
  },
  'dry-run': { help: 'show the plan and change nothing' },
  confirm: { value: 'DIGEST', help: 'apply only the plan with this digest, from --dry-run' },
  ...YES_OPTION,
  store: { value: 'URL', help: 'instead of --from: the estate to write to, mongodb://host:port/database' },
  by: { value: 'USER', help: 'required with --store: the user to record for documents that have no creator' },
  'source-database': {
    value: 'NAME',
    help: 'with --store: database of the collection to adopt (default: the estate’s own)',
  },
  'source-collection': { value: 'NAME', help: 'with --store: the collection to adopt (default: pillars)' },
  fields: {
    value: 'FILE',
    help: 'with --store: JSON object that maps Colonnade’s field names to those of the source',
  },
} as const;

export type AdoptCommandOptions = ParsedOptions<typeof ADOPT_OPTIONS>;
