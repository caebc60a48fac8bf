# Without its journal, SQLite leaves a transaction in part.
name: sqlite-no-journal
provider: simulated
targets: [{./target.yaml: {journal_mode: "OFF"}}]
expect: {invalid: [verify after a kill]}
