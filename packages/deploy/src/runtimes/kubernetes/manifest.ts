export type Manifest = { apiVersion: string; kind: string; metadata: { name: string } };

export const manifest = (apiVersion: string, kind: string, name: string, body: object): Manifest => ({
  apiVersion,
  kind,
  metadata: { name },
  ...body,
});
