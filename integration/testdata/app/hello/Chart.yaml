apiVersion: v2
name: hello
description: The sample web server, with hooks that can be made slow or fail
version: 1.0.0
