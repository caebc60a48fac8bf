# SQLite survives every crash state. With the option `journal_mode: "OFF"`, a kill damages it.
name: sqlite
provider: simulated
targets: [./target.yaml]
