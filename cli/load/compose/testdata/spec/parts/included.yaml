services: {extra: {image: "web:1", environment: {EXTRA: "${EXTRA:-nothing}"}, env_file: [included.env]}}
