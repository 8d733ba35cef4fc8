holdfast_test(auth LINK holdfast_auth)
