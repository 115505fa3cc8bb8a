# `promtool test rules`: each rule fires where it should, and where that nearly is so it does not.
rule_files: [../../../cluster/grafana/alerts.yml]
evaluation_interval: 1m
tests:
  - name: failures
    interval: 1m
    input_series:
      - {series: 'ray_haloforge_failures_total{run="bad",stage="raft",cycle="1"}', values: "1+1x60"}
      - {series: 'ray_haloforge_samples_total{run="bad",stage="raft",cycle="1",outcome="passed"}', values: "10+10x60"}
      - {series: 'ray_haloforge_failures_total{run="fine",stage="raft",cycle="1"}', values: "1+1x60"}
      - {series: 'ray_haloforge_samples_total{run="fine",stage="raft",cycle="1",outcome="passed"}', values: "100+100x60"}
      - {series: 'ray_haloforge_failures_total{run="old",stage="raft",cycle="1"}', values: "50x60"}
      - {series: 'ray_haloforge_samples_total{run="old",stage="raft",cycle="1",outcome="passed"}', values: "100x60"}
    alert_rule_test:
      - eval_time: 30m
        alertname: HaloforgeFailuresOfOurs
        exp_alerts:
          - exp_labels: {severity: warning, run: bad, stage: raft, cycle: "1"}
            exp_annotations:
              summary: "bad: 10% of the samples have no verdict"
              description: The judge itself failed. logs/ in the run's folder says how; the same command judges them again, but for trained cycles.
  - name: no samples
    interval: 1m
    input_series:
      - {series: 'ray_haloforge_stage_seconds{run="hangs",stage="raft",cycle="2",phase="sample_and_verify"}', values: "0+60x60"}
      - {series: 'ray_haloforge_samples_total{run="hangs",stage="raft",cycle="2",outcome="passed"}', values: "10+10x9 100x50"}
      - {series: 'ray_haloforge_stage_seconds{run="works",stage="raft",cycle="2",phase="sample_and_verify"}', values: "0+60x60"}
      - {series: 'ray_haloforge_samples_total{run="works",stage="raft",cycle="2",outcome="passed"}', values: "10+10x60"}
      - {series: 'ray_haloforge_stage_seconds{run="trains",stage="raft",cycle="2",phase="train"}', values: "0+60x60"}
      - {series: 'ray_haloforge_stage_seconds{run="ended",stage="raft",cycle="2",phase="evaluate"}', values: "0+60x9 600x50"}
    alert_rule_test:
      - eval_time: 15m
        alertname: HaloforgeNoSamples
        exp_alerts: []
      - eval_time: 50m
        alertname: HaloforgeNoSamples
        exp_alerts:
          - exp_labels: {severity: warning, run: hangs, stage: raft, cycle: "2", phase: sample_and_verify}
            exp_annotations:
              summary: "hangs: no sample for ten minutes in raft 2"
              description: Engines hang or start, wait for nodes, or no verifier answers.
  - name: restarts
    interval: 1m
    input_series:
      - {series: 'ray_haloforge_restarts_total{run="bad",part="verifier",cycle="1"}', values: "_x20 3x40"}
      - {series: 'ray_haloforge_restarts_total{run="fine",part="engine",cycle="1"}', values: "_x20 1x40"}
    alert_rule_test:
      - eval_time: 25m
        alertname: HaloforgeRestarts
        exp_alerts:
          - exp_labels: {severity: warning, run: bad, part: verifier}
            exp_annotations:
              summary: "bad: a verifier was restarted 3 times within 15 minutes"
              description: A node is bad, or short of memory.
      - eval_time: 50m
        alertname: HaloforgeRestarts
        exp_alerts: []
  - name: collapse
    interval: 1m
    input_series:
      - {series: 'ray_haloforge_health{run="bad",cycle="3",sign="duplicates"}', values: "0.6x10"}
      - {series: 'ray_haloforge_health{run="bad",cycle="3",sign="trivial"}', values: "0.1x10"}
      - {series: 'ray_haloforge_health{run="bad",cycle="3",sign="mean_tokens"}', values: "300x10"}
    alert_rule_test:
      - eval_time: 5m
        alertname: HaloforgeCollapse
        exp_alerts:
          - exp_labels: {severity: warning, run: bad, cycle: "3", sign: duplicates}
            exp_annotations:
              summary: "bad cycle 3: 60% duplicates"
              description: The model may come to say one thing only; look at the samples and the held-out scores.
  - name: verifiers
    interval: 1m
    input_series:
      - {series: 'ray_haloforge_verifiers{run="full",stage="raft",cycle="1"}', values: "2x40"}
      - {series: 'ray_haloforge_verifying_seconds_total{run="full",stage="raft",cycle="1"}', values: "0+120x40"}
      - {series: 'ray_haloforge_queue_depth{run="full",stage="raft",cycle="1",queue="verifiers"}', values: "40x40"}
      - {series: 'ray_haloforge_queue_depth{run="full",stage="raft",cycle="1",queue="engines"}', values: "0x40"}
      - {series: 'ray_haloforge_verifiers{run="busy",stage="raft",cycle="1"}', values: "2x40"}
      - {series: 'ray_haloforge_verifying_seconds_total{run="busy",stage="raft",cycle="1"}', values: "0+120x40"}
      - {series: 'ray_haloforge_queue_depth{run="busy",stage="raft",cycle="1",queue="verifiers"}', values: "10x40"}
    alert_rule_test:
      - eval_time: 30m
        alertname: HaloforgeVerifiersFull
        exp_alerts:
          - exp_labels: {severity: info, run: full, stage: raft, cycle: "1"}
            exp_annotations:
              summary: "full: all verifiers are busy, and samples wait for them"
              description: Engines draw faster than verifiers judge; more verifiers would shorten the run.
