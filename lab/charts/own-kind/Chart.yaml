apiVersion: v2
name: own-kind
description: Defines a kind that the cluster does not have, as the chart of an operator does
version: 1.0.0
