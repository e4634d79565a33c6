{% for name, user in pillar['users'].items() %}
user-{{ name }}:
  user.present:
    - name: {{ name }}
  {% for option, value in user.items() %}
    - {{ option }}: {{ value | json }}
  {% endfor %}
{% endfor %}

firewall:
  firewalld.present:
    - name: {{ pillar['firewalld']['zone'] }}
    - ports:
{% for port, protocol in pillar['firewalld']['ports'].items() %}
      - {{ port }}/{{ protocol }}
{% endfor %}

# Every value of every pillar, with its keys in their order.
{% for name in pillar | sort if name != 'colonnade' %}
/etc/{{ name }}.json:
  file.managed:
    - contents: {{ pillar[name] | json(sort_keys=False) | json }}
{% endfor %}
