# The default lab with a tie breaker.
guests: { molly: {}, frederick: {} }
cluster: { tieBreaker: quorum-disk }
