/** A script that prints the files of a host's units, without those of the timers' jobs, which run once and as root. */
export const LIST_PART_UNITS = 'cd /etc/systemd/system; grep -L Type=oneshot colonnade-*.service';
