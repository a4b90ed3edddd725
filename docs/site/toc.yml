# The bar at the top of the site. The sidebar is docs/toc.yml.
- name: Documentation
  href: docs/
- name: .NET API
  href: api/
  topicHref: api/RaftQueue.Client.yml
