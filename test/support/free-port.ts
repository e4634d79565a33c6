export { findFreePort } from '@colonnade/embedded/servers';
