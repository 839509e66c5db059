create database shop;
create table shop.orders (n bigint primary key);
create user app identified by 'app';
grant all on shop.* to app;
