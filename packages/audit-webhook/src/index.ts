export { fitEvent, type Item, type SizeLimits, splitLists } from './batch.ts';
export { readKubeconfig } from './kubeconfig.ts';
export { createThrottle } from './pace.ts';
export { createReloadingPoster, type ReloadingPoster } from './reloading-poster.ts';
export { createListSender, type SendList, type SendOptions } from './send.ts';
export { truncateEvent } from './truncate.ts';
