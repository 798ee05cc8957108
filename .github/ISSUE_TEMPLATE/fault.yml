name: Something is wrong
description: JWP does not do what its documents say.
labels: [fault]
body:
  - type: textarea
    attributes:
      label: What did you do, and what happened?
      description: Commands as you typed them. If a simulated world or the playground shows it, its seed or address is all we need.
    validations: { required: true }
  - type: textarea
    attributes:
      label: What did you expect?
    validations: { required: true }
  - type: textarea
    attributes:
      label: Version, system and log
      description: '`jwp --version`, `jwp doctor`, and what the servers said around that time.'
