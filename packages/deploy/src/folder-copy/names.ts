/** The operator's folder, encrypted to `backup.to`. On hosts, it is in /etc/colonnade. */
export const FOLDER_COPY_FILE = 'operator-folder.tar.age';
export const FOLDER_COPY_RECORD_FILE = 'operator-folder.json';
/** The Secret that holds both files in Kubernetes. */
export const FOLDER_COPY_SECRET = 'operator-folder';
/** Where the pod of a scheduled backup mounts that Secret. */
export const FOLDER_COPY_MOUNT = '/operator-folder';
/** The file in a backup with the digests of the cluster's CAs. There are several during a rotation. */
export const CLUSTER_FILE = 'cluster-ca-digests';
