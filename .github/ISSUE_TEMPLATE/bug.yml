name: Bug report
description: Something does not work as the manual says
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        Report a vulnerability privately, as SECURITY.md describes.
        Remove tokens, keys and passwords from what you paste, and attach no backup or state directory.
  - type: textarea
    id: result
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce
      description: The commands with their output, and the smallest compose file, manifest or chart that shows the fault.
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: The output of `shoal version` and `shoal node ls`, and the hosts' distribution and firewall.
      render: text
    validations:
      required: true
  - type: textarea
    id: diagnostics
    attributes:
      label: Diagnostics
      description: The output of `shoal status`, `shoal doctor` and `shoal why NAME`, and lines from `journalctl -u shoal`.
      render: text
