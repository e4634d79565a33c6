import { z } from 'zod';

const zCommand = z
  .string({ error: ({ input }) => (input === undefined ? 'is missing' : 'must be a shell command') })
  .trim()
  .min(1, 'is empty: give a command, such as "mail -s Colonnade ops@example.org"');

/** `notify` of colonnade.yaml. A string is short for `{command: …}`. */
export const zNotify = z.preprocess(
  (input) => (typeof input === 'string' ? { command: input } : input),
  z.strictObject(
    {
      command: zCommand,
      heartbeat: z.url({ protocol: /^https?$/u, error: 'must begin with https:// or http://' }).optional(),
    },
    {
      error: ({ code }) =>
        code === 'invalid_type' ? 'must be a command, or {command: …, heartbeat: …}' : undefined,
    },
  ),
);

type NotifyConfig = {
  notify?: z.infer<typeof zNotify> | undefined;
  settings: { notify?: Record<string, string> };
};

/** The job's own keys of colonnade.yaml. `settings.all` is for the services, and may hold their secrets. */
export const buildNotifyConfig = ({ notify, settings }: NotifyConfig) => ({
  notify,
  ...(settings.notify && { settings: { notify: settings.notify } }),
});
