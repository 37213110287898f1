module rempart.dev/bench/driver

go 1.27.5
