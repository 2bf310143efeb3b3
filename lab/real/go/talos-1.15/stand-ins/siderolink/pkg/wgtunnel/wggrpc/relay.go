package wggrpc

import "errors"

type Relay struct{}

func NewRelayToHost(...any) (*Relay, error) { return nil, errors.ErrUnsupported }

func (*Relay) Run(...any) error { return errors.ErrUnsupported }
func (*Relay) IsClosed() bool   { return true }
func (*Relay) Close()           {}
