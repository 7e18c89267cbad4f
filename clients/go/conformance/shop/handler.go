// Package shop has what tasks.sh puts into the server of the README to make shop-go.
package shop

import (
	"io"
	"log"
	"net/http"
	"os"
	"time"

	"grapevine.example/grapevine"
)

// Name is that of the service.
var Name = os.Getenv("SERVICE")

// Handler waits after a POST, and then passes its body to the service stock.
func Handler(client *grapevine.Client) http.HandlerFunc {
	services := &http.Client{Transport: client.Transport(nil)}
	delay, err := time.ParseDuration(os.Getenv("DELAY_MS") + "ms")
	if err != nil {
		log.Fatal("DELAY_MS: ", err)
	}
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Method != "POST" {
			return
		}
		time.Sleep(delay)
		response, err := services.Post("http://stock/", "text/plain", r.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer response.Body.Close()
		w.WriteHeader(response.StatusCode)
		if _, err := io.Copy(w, response.Body); err != nil {
			log.Print(err)
		}
	}
}
