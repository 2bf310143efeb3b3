module github.com/anatol/smart.go

go 1.27.0
