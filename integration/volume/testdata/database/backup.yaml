volumes:
  data:
    x-claim:
      backup: {to: offsite, schedule: "@yearly", keep: 2}
