import type { HealthCheck } from '../check.ts';

export const PROMOTE_ADVICE =
  'If it replaces production, run "colonnade deploy apply --production", or "colonnade deploy files DIR --production" in Kubernetes.';

/** A recovery that lacked `--production` serves its masters, and has no other way to say what it leaves undone. */
export const rehearsalCheck: HealthCheck = {
  name: 'rehearsal',
  warnsWhen: 'the installation is [a rehearsal](../operate/backup.md#rehearse-a-restore)',
  run({ config }) {
    const warning = `This is a rehearsal, so it runs no hooks, refreshes no minions, calls no webhooks, and sends no backups or notifications. ${PROMOTE_ADVICE}`;
    return config.isRehearsal ? [{ about: '', warning }] : [];
  },
};
