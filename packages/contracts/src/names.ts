import { z } from 'zod';
import { LIMITS } from './limits.ts';
import { SERVICES_MASTER } from './pillars/services-master.ts';

const CONTROL_CHARS = /[\u0000-\u001f\u007f-\u009f\u2028\u2029]/u;
const SEPARATORS = /[:;,]/u;

function utf8Length(text: string): number {
  return Buffer.byteLength(text, 'utf8');
}

/**
 * An identifier that can appear in a pillarenv or an AAD. It excludes `:`, `;`, `,` and control characters, so that two
 * targets can never share a pillarenv.
 */
function identifierSchema(label: string) {
  return z
    .string()
    .min(1, `${label} is empty`)
    .refine((text) => text.isWellFormed(), `${label} contains a lone surrogate`)
    .refine((text) => utf8Length(text) <= LIMITS.idBytes, `${label} is longer than ${LIMITS.idBytes} bytes`)
    .refine((text) => !CONTROL_CHARS.test(text), `${label} contains a control character`)
    .refine((text) => !SEPARATORS.test(text), `${label} contains one of ":", ";", ","`)
    .refine((text) => text === text.trim(), `${label} begins or ends with white space`);
}

export const zUserSub = identifierSchema('user sub');
/** The kinds of writes that a protection can trust a user to make without approval. */
export const APPROVAL_EXEMPT_WRITE_KINDS = ['tasks', 'inventories', 'deletions'] as const;
export type ApprovalExemptWriteKind = (typeof APPROVAL_EXEMPT_WRITE_KINDS)[number];
export const zCollectionId = identifierSchema('collection id').refine(
  (text) => text !== '.' && text !== '..',
  'collection id is "." or "..", which cannot be part of a URL',
);
export const zTemplateId = identifierSchema('task template id');
/**
 * A new template's ID must be safe in URLs, like a minion ID. Values encrypted under IDs that predate this rule can
 * still be decrypted.
 */
export const zNewTemplateId = zTemplateId
  .refine((text) => !/[/\\]/u.test(text), 'task template id contains a slash')
  .refine(
    (text) => text !== '.' && text !== '..',
    'task template id is "." or "..", which cannot be part of a URL',
  );
export const zTaskId = identifierSchema('task id');
/** A plain environment such as `base` or `prod`. */
export const zEnvName = identifierSchema('environment name');
/** A plain environment that can hold pillars. */
export const zPlainEnv = zEnvName.refine((text) => text !== 'auto', 'environment name "auto" is reserved');
/** Like Salt, we reject minion IDs that contain a path separator. */
export const zMinionId = identifierSchema('minion id')
  .refine((text) => !/[/\\]/u.test(text), 'minion id contains a slash')
  .refine((text) => text !== '.' && text !== '..', 'minion id is "." or "..", which cannot be part of a URL');
const MASTER_ID_PATTERN = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/u;
const MASTER_ID_RULE =
  'master id must be 1–128 characters from A–Z a–z 0–9 . _ - and begin with a letter or digit';
/** A logical master's ID. The character set is narrow because the ID becomes part of Redis keys and ACL patterns. */
export const zMasterId = z.string().regex(MASTER_ID_PATTERN, MASTER_ID_RULE);
/** Use this only where a service may stand in for a minion. `zMasterId` keeps services out of everything else. */
export const zMasterIdOrServices = z
  .string()
  .regex(new RegExp(`^${SERVICES_MASTER}$|${MASTER_ID_PATTERN.source}`, 'u'), MASTER_ID_RULE);

/** Names that Salt itself acts on, and that nobody may write. */
const RESERVED_NAMES: ReadonlySet<string> = new Set(['_errors']);

/** The key of a minion's pillar that holds its ordered policies. */
export const POLICIES_PILLAR_KEY = 'colonnade_policies';

export const zPillarName = z
  .string()
  .min(1, 'pillar name is empty')
  .refine((text) => text.isWellFormed(), 'pillar name contains a lone surrogate')
  .refine(
    (text) => utf8Length(text) <= LIMITS.nameBytes,
    `pillar name is longer than ${LIMITS.nameBytes} bytes`,
  )
  .refine((text) => !CONTROL_CHARS.test(text), 'pillar name contains a control character')
  .refine(
    (text) => !RESERVED_NAMES.has(text),
    'pillar name is reserved: Salt reads "_errors" as a failed pillar',
  )
  .refine(
    (text) => text !== POLICIES_PILLAR_KEY,
    `pillar name is reserved: "${POLICIES_PILLAR_KEY}" is generated from rules`,
  )
  .refine(
    (text) => text !== 'colonnade',
    'pillar name is reserved: "colonnade" is the marker of the Salt module',
  );

export const TGT_TYPES = ['root', 'collection', 'minion', 'task_tpl', 'task'] as const;
export const zTgtType = z.enum(TGT_TYPES);
export type TgtType = z.infer<typeof zTgtType>;
