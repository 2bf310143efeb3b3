package wgtunnel

import "errors"

type TunnelDevice struct{}

func NewTunnelDevice(...any) (*TunnelDevice, error) { return nil, errors.ErrUnsupported }

func (*TunnelDevice) Run() error     { return errors.ErrUnsupported }
func (*TunnelDevice) IsClosed() bool { return true }
func (*TunnelDevice) Close()         {}
