services: {base: {image: "web:1", hostname: base}}
