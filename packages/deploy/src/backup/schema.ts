// The `backup` key of colonnade.yaml.
import { z } from 'zod';
import { findRecipientProblem } from './encryption.ts';
import { isSchedule, SCHEDULE_FORMS } from './schedule.ts';

const zRecipient = z.string('must be a public key from age-keygen').superRefine((recipient, context) => {
  const message = findRecipientProblem(recipient);
  if (message) context.addIssue({ code: 'custom', message });
});

export const zBackupConfig = z.strictObject({
  at: z.string(`must be ${SCHEDULE_FORMS}`).refine(isSchedule, `must be ${SCHEDULE_FORMS}`).default('daily'),
  keep: z.coerce
    .number('must be a number of backups')
    .int('must be a whole number')
    .min(1, 'must be at least 1')
    .default(14),
  to: z
    .array(zRecipient, 'must be a list of public keys from age-keygen, such as [age1…]')
    .min(1, 'needs a key')
    .optional(),
  send: z
    .string('must be a shell command')
    .refine(
      (command) => command.trim() !== '',
      'is empty: fill it in, or remove it to keep the backups where they are made',
    )
    .optional(),
});

type BackupConfig = z.infer<typeof zBackupConfig>;

type RecipientConfig = { backup?: BackupConfig | undefined; root_key?: { recovery: string[] } | undefined };

/** An installation without `backup` gets these settings. */
export const getBackupConfig = ({ backup }: RecipientConfig): BackupConfig =>
  backup ?? { at: 'daily', keep: 2 };

/** The keys that can decrypt a scheduled backup. Empty if backups are not encrypted. */
export const listBackupRecipients = ({ backup, root_key }: RecipientConfig): string[] =>
  backup === undefined ? [] : (backup.to ?? root_key?.recovery ?? []);

/** Only encrypted backups may hold the operator's folder and the root key, or be sent. */
export const hasEncryptedBackups = (config: RecipientConfig): boolean =>
  listBackupRecipients(config).length > 0;

/** The recipients whose key alone restores everything, including a protected root key. */
export const listSufficientRecipients = (config: RecipientConfig): string[] =>
  listBackupRecipients(config).filter((recipient) => config.root_key?.recovery.includes(recipient) ?? true);

/** Checks the recovery keys only if backups use them, because the age program accepts more kinds. */
export function listDefaultRecipientProblems({ backup, root_key }: RecipientConfig): string[] {
  if (backup === undefined || backup.to !== undefined) return [];
  if (root_key === undefined)
    return backup.send === undefined
      ? []
      : [
          'backup: "send" needs "to", a list of public keys from age-keygen, unless "root_key" has recovery keys',
        ];
  return root_key.recovery.flatMap((recipient, index) => {
    const problem = findRecipientProblem(recipient);
    return problem ? `backup: needs "to", because root_key.recovery.${index} ${problem}` : [];
  });
}
