export { freePort } from '@colonnade/embedded/servers';
