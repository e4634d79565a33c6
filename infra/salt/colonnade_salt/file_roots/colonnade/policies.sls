{#- Runs the policies of this minion in their order. A technique's init.sls sees `policy` and `resources_dir`.

    Each policy begins with a state "policy ID" that names its directives: `colonnade minion compliance` reads it. -#}
{%- set changed = {} %}
{%- for policy in pillar.get('colonnade_policies', []) %}

{#- Colonnade and the file server get a commit at different times. Only the files that an admin loaded may run. #}
{%- set is_first = policy.error is not defined and policy.path not in changed %}
{%- if is_first %}
{%-   do changed.update({policy.path: []}) %}
{%-   for file, sha256 in policy.files | dictsort %}
{%-     set copy = salt['cp.cache_file']('salt://' ~ policy.path ~ '/' ~ file, saltenv) %}
{%-     if not copy or salt['file.get_hash'](copy, 'sha256') != sha256 %}
{%-       do changed[policy.path].append(policy.path ~ '/' ~ file) %}
{%-     endif %}
{%-   endfor %}
{%- endif %}
{%- set error = policy.get('error') or changed[policy.path] and (
      'the file server lacks the loaded version of ' ~ changed[policy.path] | join(', ')
      ~ ': update the file server, or run colonnade technique reload') %}

"policy {{ policy.id }}":
  test.{{ 'fail' if error else 'succeed' }}_without_changes:
    - name: "{% for one in policy.directives %}{{ one.id }}@{{ one.get('digest', '') }}{{ '' if loop.last else ' ' }}{% endfor %}"
    - comment: {{ (error or policy.technique) | yaml_dquote }}

{%- if not error %}
{%-   set resources_dir = opts['cachedir'] ~ '/colonnade/' ~ policy.path %}
{%-   set deployed = [] %}
{%-   for file in policy.files | sort if is_first and file.startswith(('resource/', 'resources/')) %}
{%-     do deployed.append(resources_dir ~ '/' ~ file.split('/', 1)[1]) %}
{{ deployed[-1] | yaml_dquote }}:
  file.managed:
    - source: {{ ('salt://' ~ policy.path ~ '/' ~ file) | yaml_dquote }}
    - makedirs: True
{#-     Salt refuses modes on Windows. #}
{%-     if grains['kernel'] != 'Windows' %}
    - dir_mode: '0755'
    - mode: keep
{%-     endif %}
    - show_changes: False
{%-   endfor %}
{%-   if deployed %}
{{ resources_dir | yaml_dquote }}:
  file.directory:
    - clean: True
    - require:
{%-     for file in deployed %}
      - file: {{ file | yaml_dquote }}
{%-     endfor %}
{%-   endif %}
{% include policy.path ~ '/init.sls' %}
{% endif %}
{%- endfor %}
