apiVersion: v2
name: common
description: Named templates that the example charts share
type: library
version: 1.0.0
