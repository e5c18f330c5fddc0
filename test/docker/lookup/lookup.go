// Prints one line for each name: its addresses as Go's own resolver finds them, "-" if it has none, or the error.
package main

import (
	"fmt"
	"net"
	"os"
	"strings"
)

func main() {
	for _, name := range os.Args[1:] {
		addresses, err := net.LookupHost(name)
		if failure, ok := err.(*net.DNSError); ok && failure.IsNotFound {
			fmt.Println("-")
		} else if err != nil {
			fmt.Println(err)
		} else {
			fmt.Println(strings.Join(addresses, " "))
		}
	}
}
