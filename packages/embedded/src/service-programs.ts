/** Programs that this process starts instead of the services' sources, by name. `npm test` puts its bundles here. */
export const servicePrograms = new Map<string, string>();
