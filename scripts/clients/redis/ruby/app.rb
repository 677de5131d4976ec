# Rack with the sessions of redis-rack. APP=rails: redis-actionpack's; APP=rails-cache: those of Rails itself,
# which lie in its Redis cache.
require 'webrick'
require 'rack'

server = "redis://#{ENV['REDIS_HOST']}:#{ENV['REDIS_PORT']}/0"
ttl = ENV['TTL'].to_i

# Takes the settings of a recipe from redis.md, as Rails.application.config does.
Config = Struct.new(:session, :cache_store) do
  def session_store(_name, **options) = self.session = options
end
# By default the cache waits for 1 s and never tries again. It takes an error for "no session",
# which logs the user out.
config = Config.new({ servers: [server] }, [:redis_cache_store, { url: server, read_timeout: 10, reconnect_attempts: 3 }])
eval(ENV['RECIPE'].to_s)

app = lambda do |env|
  session = env['rack.session']
  show = lambda do
    session['user'] ? [200, {}, ["#{session['user']} #{session['n']}"]] : [401, {}, ['no session']]
  end
  case env['PATH_INFO']
  when '/login'
    session.options[:renew] = true
    session['user'] = 'ann'
    session['n'] = 0
  when '/count'
    session['n'] += 1 if session['user']
  when '/logout'
    session.options[:drop] = true
    next [200, {}, ['bye']]
  end
  show.call
end

if ENV['APP'].to_s.start_with?('rails')
  require 'action_dispatch'
  inner = app
  app = lambda do |env| # Rails has its own calls for a new id and for the end
    env['rack.session'].then do |s|
      s.to_hash
      if env['PATH_INFO'] == '/logout'
        s.destroy
        next [200, {}, ['bye']]
      end
      inner.call(env)
    end
  end
  options = { expire_after: ttl, key: '_app_session' }
  if ENV['APP'] == 'rails'
    require 'redis-actionpack'
    sessions = ActionDispatch::Session::RedisStore.new(app, signed: false, **config.session, **options)
  else
    require 'active_support/cache/redis_cache_store'
    cache = ActiveSupport::Cache::RedisCacheStore.new(**config.cache_store.last)
    sessions = ActionDispatch::Session::CacheStore.new(app, cache: cache, **options)
  end
  stack = ActionDispatch::Cookies.new(sessions)
else
  require 'redis-rack'
  stack = Rack::Session::Redis.new(app, redis_server: server, expire_after: ttl)
end

Rack::Handler::WEBrick.run(stack, Host: '127.0.0.1', Port: ENV['PORT'].to_i,
                                  Logger: WEBrick::Log.new(File::NULL), AccessLog: [])
