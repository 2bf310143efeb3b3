package siderolink

import (
	"context"
	"errors"
)

type ProvisionRequest struct {
	NodeUuid, NodePublicKey                  string
	NodeUniqueToken, TalosVersion, JoinToken *string
	WireguardOverGrpc, PresharedKeySupported *bool
}

type ProvisionResponse struct {
	ServerAddress, ServerPublicKey, NodeAddressPrefix, GrpcPeerAddrPort, PresharedKey string
}

func (*ProvisionResponse) GetEndpoints() []string { return nil }

type Client struct{}

func (Client) Provision(context.Context, *ProvisionRequest, ...any) (*ProvisionResponse, error) {
	return nil, errors.ErrUnsupported
}

func NewProvisionServiceClient(any) Client { return Client{} }
