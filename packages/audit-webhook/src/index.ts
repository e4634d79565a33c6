export { type SizeLimits, splitIntoBatches, truncateToLimit, type WebhookEvent } from './batch.ts';
export { readKubeconfig } from './kubeconfig.ts';
export { createThrottle } from './pace.ts';
export { createReloadingWebhookClient, type ReloadingWebhookClient } from './reloading-poster.ts';
export { createListSender, type SendList, type SendOptions } from './send.ts';
export { truncateEvent } from './truncate.ts';
