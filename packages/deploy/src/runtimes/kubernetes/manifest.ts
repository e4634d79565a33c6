export type KubernetesManifest = {
  apiVersion: string;
  kind: string;
  metadata: { name: string; annotations?: object };
};

export const buildManifest = (
  apiVersion: string,
  kind: string,
  name: string,
  body: object,
): KubernetesManifest => ({
  apiVersion,
  kind,
  metadata: { name },
  ...body,
});
