volumes:
  data:
    x-claim: {size: 1G, access: single-writer}
