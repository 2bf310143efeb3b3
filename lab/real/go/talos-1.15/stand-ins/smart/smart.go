// Package smart stands in for the library with which Talos reads the health of physical disks, which the module proxy does
// not serve. A node of the lab has no such disk, so no device opens. The types are the names that Talos compiles against.
package smart

import "errors"

const (
	PowerModeStandby byte = iota
	PowerModeIdle
)

const AtaAttributeFlagPrefailure = 1

type GenericAttributes struct{ Temperature, PowerOnHours, PowerCycles uint64 }

type Device interface {
	Type() string
	Close() error
	ReadGenericAttributes() (*GenericAttributes, error)
}

type AtaSmartPage struct {
	Attrs map[uint8]struct {
		Id, Current, Worst uint8
		Flags              uint16
		Name               string
		ValueRaw           uint64
	}
}

type AtaSmartThresholdsPage struct{ Thresholds map[uint8]uint8 }

type NvmeSMARTLog struct {
	CritWarning, AvailSpare, PercentUsed   uint8
	Temperature                            uint16
	PowerOnHours, PowerCycles, MediaErrors struct{ Val [2]uint64 }
}

func Open(string) (Device, error) { return nil, errors.ErrUnsupported }
