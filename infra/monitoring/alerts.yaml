# Alert rules for Prometheus. `runbook` names the section of the manual that says what to do.
# The handwritten rules work without pillar-api, and `check` names the health check that reports the same trouble.
# A labeled counter does not exist until its first event, so increase() misses that event. `unless ... offset` catches it.
groups:
  - name: colonnade
    rules:
      - alert: ServiceDown
        expr: up{job=~"colonnade.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot reach {{ $labels.instance }}."
          check: service
          runbook: docs/operate/troubleshooting.md#prometheus-cant-reach-a-service
      - alert: HealthIsUnknown
        expr: absent(increase(colonnade_health_examinations_total[3m]) > 0)
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "No health examination has finished for five minutes, so the alerts that depend on one cannot fire."
          check: none
          runbook: docs/operate/troubleshooting.md#health-checks-have-stopped
      - alert: ApiFails
        expr: sum(rate(colonnade_api_http_requests_total{status=~"5.."}[5m])) > 0.1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "pillar-api answers with errors."
          check: failing
          runbook: docs/operate/troubleshooting.md#http
      - alert: NoMerger
        expr: absent(colonnade_merger_redis_usable == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No merger serves the Salt masters."
          check: service
          runbook: docs/operate/troubleshooting.md#a-merger-cant-use-redis
      - alert: MergesFail
        expr: sum(rate(colonnade_merger_requests_total{code=~"unavailable|kms_unavailable|overloaded|expired|late|internal|lost"}[5m])) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Salt masters get errors instead of pillars."
          check: failing
          runbook: docs/operate/troubleshooting.md#salt-shows-colonnade_
      - alert: RedisUnusable
        expr: colonnade_merger_redis_usable == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot use Redis. Its log names the setting or the error."
          check: service
          runbook: docs/operate/troubleshooting.md#a-merger-cant-use-redis
      - alert: KeyringFails
        expr: increase(colonnade_kms_keyring_faults_total[10m]) > 10
        labels: { severity: critical }
        annotations:
          summary: "crypto-kms cannot read or rotate its keyring."
          check: failing
          runbook: docs/operate/troubleshooting.md#the-keyring-fails
      - alert: RotateKey
        expr: max(colonnade_kms_key_encryptions) > 1e9
        labels: { severity: warning }
        annotations:
          summary: "A key has encrypted over a billion values."
          check: none
          runbook: docs/security/keys.md#key-usage-limit
      - alert: NoHookRunner
        expr: absent(colonnade_hook_runner_leads == 1)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No hook-runner runs hooks and generations."
          check: service
          runbook: docs/operate/troubleshooting.md#hook-runner
      - alert: TlsRotationStuck
        expr: colonnade_tls_condition{type="Ready"} == 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.ingresstls }} has been paused or unfinished for an hour."
          check: rotation
          runbook: docs/automation/tls-rotation.md#status
      - alert: NoTlsRotator
        # tls-rotator is optional, so alert only if it has run before.
        expr: count(last_over_time(colonnade_tls_leader[1d])) unless sum(colonnade_tls_leader) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No tls-rotator leads, so no certificate is rotated."
          check: service
          runbook: docs/operate/troubleshooting.md#tls-rotation
  - name: colonnade-audit
    rules:
      - alert: KubernetesDropsAuditEvents
        expr: increase(apiserver_audit_error_total{plugin!="log"}[1h]) > 0 or (apiserver_audit_error_total{plugin!="log"} > 0 unless apiserver_audit_error_total offset 1h)
        labels: { severity: critical }
        annotations:
          summary: "The kube-apiserver {{ $labels.instance }} has dropped audit events. Import its own log."
          check: none
          runbook: docs/security/audit.md#fill-a-gap
      - alert: AuditRecordLost
        expr: increase(colonnade_audit_dropped_total[15m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.service }} gave up audit records that NATS did not take."
          check: dropping
          runbook: docs/operate/troubleshooting.md#nats
      - alert: AuditRefusesRequests
        expr: increase(colonnade_audit_rejected_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "Requests get 503 because they cannot be recorded."
          check: failing
          runbook: docs/operate/troubleshooting.md#nats
      - alert: AuditPolicyRefused
        expr: increase(colonnade_audit_policy_loads_total{outcome="refused"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "An audit policy was refused. The policy before it stays in force."
          check: failing
          runbook: docs/security/audit.md#the-policy
      - alert: AuditBackendFails
        expr: colonnade_audit_sink_failing == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The audit {{ $labels.backend }} takes no records."
          check: failing
          runbook: docs/operate/troubleshooting.md#the-audit-log
      - alert: AuditNoWriter
        expr: absent(colonnade_audit_sink_file_writer == 1)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No audit-sink writes the audit log."
          check: reader
          runbook: docs/operate/troubleshooting.md#the-audit-log
      - alert: AuditBacklog
        expr: colonnade_audit_sink_backlog_ratio >= 0.7
        labels: { severity: warning }
        annotations:
          summary: "The backlog is near its limit. Then records skip the webhook, or the stream is full."
          check: stream
          runbook: docs/security/audit.md#if-the-webhook-is-down
      - alert: AuditGap
        expr: increase(colonnade_audit_sink_gaps_total[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: "The audit {{ $labels.backend }} will never get some records."
          check: dropping
          runbook: docs/operate/troubleshooting.md#the-audit-log
      - alert: AuditDeadLetter
        expr: increase(colonnade_audit_sink_events_total{outcome="dead"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "An audit record became a dead letter."
          check: dropping
          runbook: docs/security/audit.md#dead-letters
      - alert: HealthWarns
        expr: max by (check, about) (colonnade_health_warning)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The health check {{ $labels.check }} has a warning about {{ $labels.about }}."
          check: none
          runbook: docs/reference/health.md#healthwarns
  # "npm run generate" writes the rest, from packages/health/src/checks.
  - name: colonnade-health
    rules:
      - alert: PartDoesNotAnswer
        expr: max by (about) (colonnade_health_problem{check="service"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "{{ $labels.about }} is not responding."
          runbook: docs/reference/health.md#partdoesnotanswer
      - alert: EvidenceIsMissing
        expr: max by (about) (colonnade_health_problem{check="unknown"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Some health checks cannot read {{ $labels.about }}."
          runbook: docs/reference/health.md#evidenceismissing
      - alert: HostLacksServices
        expr: max by (about) (colonnade_health_problem{check="host"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Services on host {{ $labels.about }} are not responding."
          runbook: docs/reference/health.md#hostlacksservices
      - alert: TooFewInstances
        expr: max by (about) (colonnade_health_problem{check="instances"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "{{ $labels.about }} has too few processes."
          runbook: docs/reference/health.md#toofewinstances
      - alert: ServiceIsNotReady
        expr: max by (about) (colonnade_health_problem{check="ready"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "{{ $labels.about }} is running but not ready."
          runbook: docs/reference/health.md#serviceisnotready
      - alert: MemberIsDown
        expr: max by (about) (colonnade_health_problem{check="member"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The member {{ $labels.about }} does not work."
          runbook: docs/reference/health.md#memberisdown
      - alert: ClockIsWrong
        expr: max by (about) (colonnade_health_problem{check="clock"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The clock of {{ $labels.about }} disagrees with the other hosts."
          runbook: docs/reference/health.md#clockiswrong
      - alert: SeveralLeaders
        expr: max by (about) (colonnade_health_problem{check="leaders"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "More than one {{ $labels.about }} is acting as leader."
          runbook: docs/reference/health.md#severalleaders
      - alert: MasterIsSilent
        expr: max by (about) (colonnade_health_problem{check="silent_master"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Master {{ $labels.about }} has stopped requesting pillars."
          runbook: docs/reference/health.md#masterissilent
      - alert: MasterStoppedReporting
        expr: max by (about) (colonnade_health_problem{check="master_reports"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Master {{ $labels.about }} has stopped reporting."
          runbook: docs/reference/health.md#masterstoppedreporting
      - alert: MasterReportsFault
        expr: max by (about) (colonnade_health_problem{check="master_fault"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Master {{ $labels.about }} reports a fault in its options, credentials or clock."
          runbook: docs/reference/health.md#masterreportsfault
      - alert: MasterIsLockedOut
        expr: max by (about) (colonnade_health_problem{check="locked_out"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Redis refuses the user of master {{ $labels.about }}."
          runbook: docs/reference/health.md#masterislockedout
      - alert: BridgeKeyIsOutdated
        expr: max by (about) (colonnade_health_problem{check="bridge_key"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Master {{ $labels.about }} uses an old or unknown bridge key."
          runbook: docs/reference/health.md#bridgekeyisoutdated
      - alert: IssuerIsUnusable
        expr: max by (about) (colonnade_health_problem{check="issuer"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Sign-in through {{ $labels.about }} fails."
          runbook: docs/reference/health.md#issuerisunusable
      - alert: DiskFills
        expr: max by (about) (colonnade_health_problem{check="disk"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The disk used by {{ $labels.about }} is nearly full."
          runbook: docs/reference/health.md#diskfills
      - alert: BackupIsOld
        expr: max by (about) (colonnade_health_problem{check="backup"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The last backup of the {{ $labels.about }} is over a week old."
          runbook: docs/reference/health.md#backupisold
      - alert: RootKeyIsAtRisk
        expr: max by (about) (colonnade_health_problem{check="root_key"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "crypto-kms on {{ $labels.about }} may not get its root key at the next start."
          runbook: docs/reference/health.md#rootkeyisatrisk
      - alert: FilesAreLost
        expr: max by (about) (colonnade_health_problem{check="restart"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Do not restart {{ $labels.about }} before you check its health, because its files were lost or replaced."
          runbook: docs/reference/health.md#filesarelost
      - alert: StreamIsMissing
        expr: max by (about) (colonnade_health_problem{check="provisioned"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "{{ $labels.about }} is missing from NATS."
          runbook: docs/reference/health.md#streamismissing
      - alert: NatsStoresNothing
        expr: max by (about) (colonnade_health_problem{check="storing"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "NATS cannot store messages in {{ $labels.about }}."
          runbook: docs/reference/health.md#natsstoresnothing
      - alert: StreamFills
        expr: max by (about) (colonnade_health_problem{check="stream"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The stream {{ $labels.about }} is filling up."
          runbook: docs/reference/health.md#streamfills
      - alert: CopiesAreLost
        expr: max by (about) (colonnade_health_problem{check="copies"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Stream replicas are missing from the {{ $labels.about }}."
          runbook: docs/reference/health.md#copiesarelost
      - alert: ReaderIsBehind
        expr: max by (about) (colonnade_health_problem{check="reader"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The reader {{ $labels.about }} has stopped, or is far behind."
          runbook: docs/reference/health.md#readerisbehind
      - alert: WorkKeepsFailing
        expr: max by (about) (colonnade_health_problem{check="failing"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Work keeps failing: {{ $labels.about }}."
          runbook: docs/reference/health.md#workkeepsfailing
      - alert: QueueIsStuck
        expr: max by (about) (colonnade_health_problem{check="waiting"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Items have waited too long: {{ $labels.about }}."
          runbook: docs/reference/health.md#queueisstuck
      - alert: ItemsWereDropped
        expr: max by (about) (colonnade_health_problem{check="dropping"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Items were dropped: {{ $labels.about }}."
          runbook: docs/reference/health.md#itemsweredropped
      - alert: EventsWait
        expr: max(colonnade_api_outbox_oldest_age_seconds) > 60
        labels: { severity: warning }
        annotations:
          summary: "NATS is not accepting events. Changes still work, but hooks and generations are delayed."
          runbook: docs/reference/health.md#eventswait
      - alert: InboxFills
        expr: max by (about) (colonnade_health_problem{check="inbox"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The inbox of {{ $labels.about }} is nearly full."
          runbook: docs/reference/health.md#inboxfills
      - alert: SubscriberHasDeadLetters
        expr: max by (about) (colonnade_health_problem{check="dead_letters"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "{{ $labels.about }} has dead letters."
          runbook: docs/reference/health.md#subscriberhasdeadletters
      - alert: WebhookFails
        expr: max by (about) (colonnade_health_problem{check="webhook"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The webhook of {{ $labels.about }} is not receiving events."
          runbook: docs/reference/health.md#webhookfails
      - alert: HookFails
        expr: increase(colonnade_hooks_total{status=~"error|killed|unknown"}[15m]) > 0 or (colonnade_hooks_total{status=~"error|killed|unknown"} > 0 unless colonnade_hooks_total{status=~"error|killed|unknown"} offset 15m)
        labels: { severity: warning }
        annotations:
          summary: "A hook of {{ $labels.event }} failed."
          runbook: docs/reference/health.md#hookfails
      - alert: HookIsSkipped
        expr: max by (about) (colonnade_health_problem{check="skipped_hook"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The hook {{ $labels.about }} is skipped, because it is missing, not executable or in a misspelled folder."
          runbook: docs/reference/health.md#hookisskipped
      - alert: EventHooksFail
        expr: max by (about) (colonnade_health_problem{check="failed_events"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Hooks failed for some events (status: {{ $labels.about }})."
          runbook: docs/reference/health.md#eventhooksfail
      - alert: GenerationFails
        expr: increase(colonnade_generations_total{status="failed"}[15m]) > 0 or (colonnade_generations_total{status="failed"} > 0 unless colonnade_generations_total{status="failed"} offset 15m)
        labels: { severity: warning }
        annotations:
          summary: "A generation failed."
          runbook: docs/reference/health.md#generationfails
      - alert: ReferencesAreBroken
        expr: max by (about) (colonnade_health_problem{check="references"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Some {{ $labels.about }} get no pillar because of broken references."
          runbook: docs/reference/health.md#referencesarebroken
      - alert: MergesFailOnData
        expr: max by (about) (colonnade_health_problem{check="merges"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Some {{ $labels.about }} get no pillar because their merges fail."
          runbook: docs/reference/health.md#mergesfailondata
      - alert: MinionsGotNoPillar
        expr: max by (about) (colonnade_health_problem{check="failed_minions"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Some minions got no pillar at their last request ({{ $labels.about }})."
          runbook: docs/reference/health.md#minionsgotnopillar
      - alert: NewMinionsGetNoPillar
        expr: max by (about) (colonnade_health_problem{check="unregistered"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "New minions of master {{ $labels.about }} get no pillar."
          runbook: docs/reference/health.md#newminionsgetnopillar
      - alert: PoliciesAreRejected
        expr: max by (about) (colonnade_health_problem{check="rejected"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Some {{ $labels.about }} keep their old policies."
          runbook: docs/reference/health.md#policiesarerejected
      - alert: MinionStatesAreUnknown
        expr: max by (about) (colonnade_health_problem{check="minion_states"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The states of {{ $labels.about }} are unknown."
          runbook: docs/reference/health.md#minionstatesareunknown
      - alert: SaltBoxStillAnswers
        expr: max by (about) (colonnade_health_problem{check="salt_box"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Something other than pillar-merger is listening on {{ $labels.about }}."
          runbook: docs/reference/health.md#saltboxstillanswers
      - alert: EmergencyIsUnacknowledged
        expr: max by (about) (colonnade_health_problem{check="emergency"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Emergency write {{ $labels.about }} has not been acknowledged."
          runbook: docs/reference/health.md#emergencyisunacknowledged
      - alert: ProtectionLacksApprovers
        expr: max by (about) (colonnade_health_problem{check="approvers"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Protection {{ $labels.about }} has too few usable approvers."
          runbook: docs/reference/health.md#protectionlacksapprovers
      - alert: GeneratedValueIsOverdue
        expr: max by (about) (colonnade_health_problem{check="generated"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "A generated value of {{ $labels.about }} is overdue."
          runbook: docs/reference/health.md#generatedvalueisoverdue
      - alert: OwnCertificateExpires
        expr: max by (about) (colonnade_health_problem{check="own_certificate"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The certificate {{ $labels.about }} expires within 14 days."
          runbook: docs/reference/health.md#owncertificateexpires
      - alert: CertificateExpires
        expr: colonnade_tls_certificate_expiry_seconds - time() < 1814400 unless colonnade_tls_certificate_warning_seconds > time()
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.ingresstls }} expires within 21 days."
          runbook: docs/reference/health.md#certificateexpires
      - alert: TlsRotationNeedsYou
        expr: colonnade_tls_condition{type="Degraded"} == 1 unless ignoring (type) colonnade_tls_certificate_urgent_seconds > time()
        labels: { severity: critical }
        annotations:
          summary: "The rotation of {{ $labels.ingresstls }} waits for a person."
          runbook: docs/reference/health.md#tlsrotationneedsyou
      - alert: TokenExpires
        expr: max by (token) (colonnade_api_token_expiry_seconds)
        labels: { severity: warning }
        annotations:
          summary: "The token {{ $labels.token }} expires within 14 days."
          runbook: docs/reference/health.md#tokenexpires
      - alert: ExpiredTokenIsInUse
        expr: max by (about) (colonnade_health_problem{check="expired_token"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The token {{ $labels.about }} has expired, but is still in use."
          runbook: docs/reference/health.md#expiredtokenisinuse
      - alert: MasterTokenExpires
        expr: max by (about) (colonnade_health_problem{check="master_token"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The token {{ $labels.about }} expires within 14 days."
          runbook: docs/reference/health.md#mastertokenexpires
      - alert: DataIsLostOrForeign
        expr: max by (about) (colonnade_health_problem{check="installation"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The data of {{ $labels.about }} is lost, or belongs to another installation."
          runbook: docs/reference/health.md#dataislostorforeign
      - alert: StoreIsCorrupt
        expr: max by (about) (colonnade_health_problem{check="corrupt_store"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The file of {{ $labels.about }} is corrupt."
          runbook: docs/reference/health.md#storeiscorrupt
      - alert: BackupFailed
        expr: max by (about) (colonnade_health_problem{check="failed_backup"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "The last {{ $labels.about }} failed or is overdue."
          runbook: docs/reference/health.md#backupfailed
      - alert: NatsWasRestarted
        expr: max by (about) (colonnade_health_problem{check="restarted"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "{{ $labels.about }} was restarted automatically."
          runbook: docs/reference/health.md#natswasrestarted
      - alert: NatsKeepsFailing
        expr: max by (about) (colonnade_health_problem{check="restart_brake"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "{{ $labels.about }} keeps failing, and restarts do not help."
          runbook: docs/reference/health.md#natskeepsfailing
      - alert: MasterIsNotRegistered
        expr: max by (about) (colonnade_health_problem{check="unregistered_master"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Master {{ $labels.about }} keeps asking for pillars, but is not registered."
          runbook: docs/reference/health.md#masterisnotregistered
      - alert: MasterSetupIsBroken
        expr: max by (about) (colonnade_health_problem{check="master_setup"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Master {{ $labels.about }} is set up incorrectly."
          runbook: docs/reference/health.md#mastersetupisbroken
      - alert: MasterKnowsTooFewHosts
        expr: max by (about) (colonnade_health_problem{check="master_hosts"})
        for: 2m
        labels: { severity: '{{ if eq $value 2.0 }}critical{{ else }}warning{{ end }}' }
        annotations:
          summary: "Master {{ $labels.about }} knows only some of the hosts."
          runbook: docs/reference/health.md#masterknowstoofewhosts
