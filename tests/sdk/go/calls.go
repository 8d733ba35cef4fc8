package main

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"os"
	"strings"

	"holdfast"
)

func caller(c *call) (object, error) {
	var base http.RoundTripper
	if c.CA != "" {
		certificates, err := os.ReadFile(c.CA)
		if err != nil {
			return nil, err
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(certificates)
		base = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	}
	c.keep(c.client.TransportWith(base, holdfast.TransportOptions{RequireServiceName: c.RequireServiceName}))
	return nil, nil
}

func callByName(c *call) (object, error) {
	status, body, err := c.exchange()
	if err != nil {
		return object{"status": 0, "body": err.Error()}, nil
	}
	return object{"status": status, "body": string(body)}, nil
}

func (c *call) exchange() (status int, body []byte, err error) {
	request, err := http.NewRequest(c.Method, c.URL, strings.NewReader(c.Body))
	if err != nil {
		return 0, nil, err
	}
	for name, value := range c.Headers {
		request.Header.Set(name, value)
	}
	client := http.Client{Transport: c.opened().(*holdfast.Transport), Timeout: c.Timeout.duration()}
	response, err := client.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	return response.StatusCode, body, err
}
