-- Creates the login role for notifier nodes. Run it with psql after roles.sql and any
-- other file, as a user with CREATEROLE. Each run sets the password from the
-- NODE_PASSWORD environment variable. The role is named node, unless you pass
-- "-v login=NAME". It is a member of notifier_node, unless you pass "-v group=NAME".
\if :{?group}
\else
\set group notifier_node
\endif
\if :{?login}
\else
\set login node
\endif
-- Postgres would treat an empty password as a request to remove the current one.
\set password ''
\getenv password NODE_PASSWORD
SELECT :'password' = '' AS missing \gset
\if :missing
DO $$ BEGIN RAISE 'NODE_PASSWORD is not set: set it to the password for the node role'; END $$;
\quit
\endif
SELECT format('CREATE ROLE %I LOGIN IN ROLE %I', :'login', :'group') WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = :'login') \gexec

-- Roles are shared by all databases, so another application may already use this name.
SELECT NOT EXISTS (SELECT FROM pg_auth_members WHERE pg_get_userbyid(member) = :'login' AND roleid = :'group'::regrole) AS unrelated,
  format('If %1$I is the login for notifier, run: GRANT %2$I TO %1$I; otherwise, pass -v login=NAME.', :'login', :'group') AS hint \gset
\if :unrelated
\warn :hint
DO $$ BEGIN RAISE 'the role exists but is not a member of notifier_node, so it may belong to another application'; END $$;
\quit
\endif

-- Since Postgres 16, altering a role also requires the ADMIN option on it, which pg_upgrade
-- and restores do not give to the role's creator. A role can alter itself, so the script
-- logs in as that role, which fails if NODE_PASSWORD is not the current password.
SELECT NOT (rolsuper OR rolcreaterole AND (current_setting('server_version_num')::int < 160000
    OR pg_has_role(:'login', 'MEMBER WITH ADMIN OPTION'))) AS as_node,
  format('Logging in as %2$I, because %1$I may not alter it. To change its password, first run as a superuser: '
    'ALTER ROLE %1$I CREATEROLE; GRANT %2$I TO %1$I WITH ADMIN OPTION;', rolname, :'login') AS hint
  FROM pg_roles WHERE rolname = current_user \gset
\if :as_node
\warn :hint
\setenv PGPASSWORD :password
\connect - :"login"
\endif
ALTER ROLE :"login" PASSWORD :'password';

-- The delivery guarantees depend on these settings. Nodes set them on every connection,
-- but a connection pooler may drop them, so they are also role defaults. A transaction pooler
-- can drop search_path too: for a schema other than public, set it on the owner and on
-- each login with ALTER ROLE.
ALTER ROLE :"login" SET statement_timeout = '5s';
ALTER ROLE :"login" SET lock_timeout = '1s';
ALTER ROLE :"login" SET idle_in_transaction_session_timeout = '5s';
ALTER ROLE :"login" SET synchronous_commit = 'on';
