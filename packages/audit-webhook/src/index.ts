export { type SizeLimits, splitIntoBatches, truncateToLimit, type WebhookEvent } from './batch.ts';
export { WEBHOOK_FORMATS, type WebhookFormat } from './formats.ts';
export { readKubeconfig } from './kubeconfig.ts';
export { createThrottle } from './pacing.ts';
export { createReloadingWebhookClient, type ReloadingWebhookClient } from './reloading-client.ts';
export { createEventListSender, type EventListSender, type SendOptions } from './send.ts';
export { truncateEvent } from './truncate.ts';
